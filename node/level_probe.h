// The rule of /readyz?level=: a node passes if the members that it can reach meet the level for
// more than half of the keys. So at `quorum` at most one side of a partition passes. To ask that of
// all keys would take every node of a large cluster from its load balancer once two are down. Pure.
#pragma once

#include <set>
#include <string>

#include "base/result.h"
#include "membership/view.h"

namespace parley::node {

// The `unwritable` members count as absent. InvalidArgument: there is no such level or keyspace.
// Any other error says why the node fails.
Status probe_level(const membership::View& view, const std::string& keyspace,
                   const std::string& level, const std::set<NodeId>& unwritable = {});

}  // namespace parley::node
