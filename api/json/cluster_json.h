// The JSON of what is said of nodes: as result_json.h. Pure.
#pragma once

#include <vector>

#include "api/json/result_json.h"
#include "api/schema/admin_rows.h"

namespace parley::api {

Json status_json(const client::ClusterStatus& status);
Json diagnosis_json(const client::Diagnosis& diagnosis);
Json purge_json(const client::PurgeStatus& status);
Json waiting_json(const std::vector<client::WaitingRow>& waiting);
Json inspect_json(const client::InspectResult& result);
Json endpoints_json(const std::vector<client::ReplicaAddress>& replicas);

}  // namespace parley::api
