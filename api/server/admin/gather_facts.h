// Gathers the facts for a diagnosis and for the console, in one round of questions to the peers.
#pragma once

#include "api/server/admin/cluster_admin.h"

namespace parley::api {

// `done` comes as ClusterAdmin promises it. NotReady: this node is no member yet.
void gather_facts(ClusterAdmin& admin, Duration timeout, ClusterAdmin::Done<doctor::Facts> done);

}  // namespace parley::api
