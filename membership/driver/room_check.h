// RoomCheck: learns how full the disks are, for the rule in layout/room.h, and tells others of the
// own one. A driver.
#pragma once

#include <functional>

#include "membership/driver/world.h"
#include "membership/layout/proposer.h"
#include "membership/layout/room.h"
#include "membership/peers.h"

namespace parley::membership {

class RoomCheck {
 public:
  RoomCheck(const GossipWorld& world, runtime::Rpc& rpc);

  // Gives `then` the same proposal, whose edit is now refused if it begins a change without room.
  // That may happen inside the call.
  void guard(const ViewPtr& view, Proposal proposal, std::function<void(Proposal)> then);
  // For the further nodes of this member's own machine.
  Status check_growth(const Layout& layout, const std::vector<Applicant>& applicants) const;
  // For the machine that this node begins, judged by the data of one member. `done` may come inside
  // the call.
  void check_join(const Endpoint& member, const NodeId& id, LayoutPtr layout,
                  std::vector<Applicant> applicants, std::function<void(Status)> done);

 private:
  bool is_on() const { return world_.start.disk_use && world_.options.check_room(); }

  const GossipWorld& world_;
  Peers peers_;
};

}  // namespace parley::membership
