// What stands against changes of the ring, and how a member that is lost leaves the cluster for
// good. Deciders.
//
//   Removing   It owns its slots, and counts as one that is down. The nodes that gain them copy
//              their data from the owners that remain. If it comes back, it stays.
//   Dropped    The others own its slots. Those that gained some do not count yet, and fetch what
//              was written meanwhile. It is refused if it comes back, so nothing is ever undone.
//   Removed    The others have all that any of them had, and count.
//
// Any member may take the next step, and all would take the same one: so one that goes on where
// another one died needs to know no more than the lost node's record, and two at once do no harm.
// Why nothing is lost stands in docs/decisions/0023-others-remove-a-lost-node.md.
#pragma once

#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "membership/view.h"
#include "ring/ring.h"

namespace parley::membership {

inline constexpr const char* kRacksDoNotCount =
    "racks do not count in this cluster: start the node with another --rack to change what is "
    "shown";

// Refused: it is up. `serves`: the node that is asked to remove it does.
Status may_remove(const Member& lost, bool serves);

// On both sides of a cut it would look right to remove the other one. Only one can be a majority.
// Refused: those that remain are none.
Status check_majority(const View& view, const std::vector<NodeId>& lost);

// Does anybody who remains own keys? A node that changes its rack has none for a while.
bool others_have_keys(const View& view, const std::vector<NodeId>& lost);

// The status with which a removal begins.
ring::RingStatus first_step(const ring::RingRecord& ring);

struct RemovalSeen {
  ring::RingStatus status = ring::RingStatus::Normal;  // of the lost node
  bool is_up = false;                                  // it is back
  bool others_serve = false;
  bool others_have_all = false;  // that they need of this very step
};
// The status that it gets now; nullopt: it keeps the one that it has.
std::optional<ring::RingStatus> next_step(const RemovalSeen& seen);

// Who goes on with the removal of this node unless it is told to: the first that serves.
std::optional<NodeId> remover_of(const View& view, const NodeId& lost);

}  // namespace parley::membership
