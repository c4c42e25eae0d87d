// A keyspace and its settings as JSON, for the command line and for HTTP. Pure.
#pragma once

#include <vector>

#include "api/json/result_json.h"
#include "api/schema/admin_rows.h"

namespace parley::api {

Json keyspace_json(const client::KeyspaceInfo& keyspace);
Json keyspaces_json(const std::vector<client::KeyspaceInfo>& keyspaces);
// The settings have the names that keyspace_json() gives them, and null is like leaving one out.
// Only their types are checked here. The errors are InvalidArgument.
Result<client::KeyspaceSettings> keyspace_settings_of(const Json& json);

}  // namespace parley::api
