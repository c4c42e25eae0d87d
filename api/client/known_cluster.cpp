#include "api/client/known_cluster.h"

#include <algorithm>

namespace parley::client {
namespace {

bool has_remote_ids(const Topology& topology) {
  return std::ranges::any_of(topology.remote_nodes,
                             [](const auto& one) { return !one.node.is_nil(); });
}

template <typename Node>
bool has_any_at(const std::vector<Node>& nodes, const std::set<Endpoint>& endpoints) {
  return std::ranges::any_of(nodes,
                             [&](const Node& one) { return endpoints.contains(one.client); });
}

}  // namespace

bool KnownCluster::matches(const Topology& topology) const {
  const auto is_member = [this](const auto& one) { return members_.contains(one.node); };
  if (std::ranges::any_of(topology.nodes, is_member)) return true;
  if (has_remote_ids(topology)) return std::ranges::any_of(topology.remote_nodes, is_member);
  return has_any_at(topology.nodes, remote_without_id_) &&
         has_any_at(topology.remote_nodes, local_);
}

void KnownCluster::learned(const Topology& topology) {
  *this = KnownCluster(std::move(trusted_));
  for (const Topology::Node& one : topology.nodes) {
    members_.insert(one.node);
    local_.insert(one.client);
  }
  const bool has_ids = has_remote_ids(topology);
  for (const Topology::RemoteNode& one : topology.remote_nodes) {
    if (!one.node.is_nil()) members_.insert(one.node);
    if (!has_ids) remote_without_id_.insert(one.client);
  }
}

}  // namespace parley::client
