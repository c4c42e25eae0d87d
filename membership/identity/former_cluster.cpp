#include "membership/identity/former_cluster.h"

#include <algorithm>
#include <utility>

namespace parley::membership {

FormerCluster::FormerCluster(Endpoint asked, const std::vector<NodeRecord>& records)
    : caller(std::move(asked)) {
  for (const NodeRecord& record : records) {
    if (record.ring.has_place()) members.insert(record.peer());
  }
}

bool FormerCluster::covers(const std::map<NodeId, NodeRecord>& own) const {
  return own.size() < members.size() &&
         std::all_of(own.begin(), own.end(),
                     [this](const auto& one) { return members.contains(one.second.peer()); });
}

FormerVerdict judge_former(const FormerCluster& former, const std::map<NodeId, NodeRecord>& own,
                           const Endpoint& self, bool established) {
  if (!former.members.contains(self)) return FormerVerdict::Unrelated;
  // One forgotten machine of an earlier cluster must not stop a whole cluster that is in use.
  const bool in_use = established && own.size() > 1;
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
