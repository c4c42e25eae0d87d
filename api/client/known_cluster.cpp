#include "api/client/known_cluster.h"

#include <algorithm>

namespace parley::client {

bool KnownCluster::matches(const Topology& topology) const {
  const auto is_member = [this](const auto& one) { return members_.contains(one.node); };
  return std::ranges::any_of(topology.nodes, is_member) ||
         std::ranges::any_of(topology.remote_nodes, is_member);
}

void KnownCluster::learned(const Topology& topology) {
  members_.clear();
  for (const Topology::Node& one : topology.nodes) members_.insert(one.node);
  for (const Topology::RemoteNode& one : topology.remote_nodes) {
    if (!one.node.is_nil()) members_.insert(one.node);
  }
}

}  // namespace parley::client
