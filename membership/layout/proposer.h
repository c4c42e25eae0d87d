// LayoutProposer: how the floors above change the layout.
#pragma once

#include <functional>
#include <vector>

#include "membership/layout/layout.h"

namespace parley::membership {

struct Proposal {
  LayoutEdit edit;
  Duration timeout = 5s;
  // Voters that the operator knows to be lost for ever. If the others are no majority, all of them
  // together choose, and begin a new series.
  std::vector<NodeId> lost = {};
  bool moves_data = false;  // it may begin a change, which is Refused without room (room.h)
  // Voters that count as down are asked too, since gossip notices the end of a partition late.
  bool asks_down_voters = false;
};

class LayoutProposer {
 public:
  using Chosen = std::function<void(Result<LayoutPtr>)>;
  virtual ~LayoutProposer() = default;

  // The edit takes effect once at most. `done` comes in a later turn, with a layout that has it,
  // when the members that are up have heard of it or were given half a second to, and the own disk
  // has it or was given five seconds.
  // Errors: Unknown (it may still take effect). After all others nothing has changed: the edit's
  // own, Unavailable (no majority), NotReady, Overloaded.
  virtual void propose(Proposal proposal, Chosen done) = 0;
  // Sends this node's layout to the others. `done`: whether most voters have it on disk.
  virtual void spread(std::function<void(bool)> done) = 0;
};

}  // namespace parley::membership
