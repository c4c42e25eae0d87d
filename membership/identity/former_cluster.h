// A node that has lost its data directory founds a second cluster if no seed tells it better. It
// finds that out when members of the first one look for it at its address. Pure.
// See docs/internals/membership.md.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "membership/view.h"

namespace parley::membership {

// A cluster with the name of this node's, and another id.
struct FormerCluster {
  FormerCluster(Endpoint asked, const std::vector<NodeRecord>& records);

  // It has more members, and one at the address of each node that this node's cluster ever had.
  bool covers(const std::map<NodeId, NodeRecord>& own) const;

  Endpoint caller;
  std::set<Endpoint> members;
};

enum class FormerVerdict : std::uint8_t { Unrelated, Warn, StopServing };

// `own`: the records of this node's cluster. `established`: this node holds data, and has not only
// just become a member.
FormerVerdict judge_former(const FormerCluster& former, const std::map<NodeId, NodeRecord>& own,
                           const Endpoint& self, bool established);

// What has happened and what to do, for people.
std::string way_back(const FormerCluster& former);

}  // namespace parley::membership
