// Gathers the facts for a diagnosis and for the console, in one round of questions to the peers.
#pragma once

#include "api/admin/cluster_admin.h"

namespace parley::api {

// `done` comes as ClusterAdmin promises it. NotReady: this node is no member yet.
// The name of a partition is a part of its keys, so it is given only where `may_read` allows it.
// If `may_read` is null, partitions are not looked at.
void gather_facts(ClusterAdmin& admin, Duration timeout,
                  const std::function<bool(const std::string& keyspace)>& may_read,
                  ClusterAdmin::Done<doctor::Facts> done);

}  // namespace parley::api
