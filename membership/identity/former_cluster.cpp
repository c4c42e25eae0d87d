#include "membership/identity/former_cluster.h"

#include <algorithm>
#include <utility>

namespace parley::membership {
namespace {

// Further nodes join their machine by themselves, so they are no sign that a cluster is meant.
bool is_first_node(const std::pair<const NodeId, NodeRecord>& one) {
  return one.second.ring.machine == 0;
}

}  // namespace

FormerCluster::FormerCluster(Endpoint asked, const std::vector<NodeRecord>& records)
    : caller(std::move(asked)) {
  for (const NodeRecord& record : records) {
    if (record.ring.has_place()) members.insert(record.peer());
  }
}

bool FormerCluster::covers(const std::map<NodeId, NodeRecord>& own) const {
  const auto is_known = [this](const auto& one) {
    return !is_first_node(one) || members.contains(one.second.peer());
  };
  return std::ranges::count_if(own, is_first_node) < std::ssize(members) &&
         std::ranges::all_of(own, is_known);
}

FormerVerdict judge_former(const FormerCluster& former, const std::map<NodeId, NodeRecord>& own,
                           const Endpoint& self, bool established) {
  if (!former.members.contains(self)) return FormerVerdict::Unrelated;
  // One forgotten machine of an earlier cluster must not stop a whole cluster that is in use.
  const bool in_use = established && std::ranges::count_if(own, is_first_node) > 1;
  return former.covers(own) && !in_use ? FormerVerdict::StopServing : FormerVerdict::Warn;
}

std::string way_back(const FormerCluster& former) {
  const std::string caller = to_text(former.caller);
  return "the cluster of " + caller +
         " has a member at this address, but this data directory is in a second cluster of the "
         "same name. If this node has lost its data, start it with an empty --data-dir, with "
         "--seed " +
         caller +
         " and without --found; what it has acknowledged since is only in the present directory. "
         "If two clusters are meant, remove this address from the other one (parley remove), and "
         "restart this node";
}

}  // namespace parley::membership
