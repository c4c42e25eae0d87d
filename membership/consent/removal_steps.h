// How a lost member leaves a cluster that has no layout. Deciders.
//
//   Removing   It owns its slots, and counts as one that is down. The nodes that gain them copy
//              their data from the owners that remain. If it comes back, it stays.
//   Dropped    The others own its slots. Those that gained some do not count yet, and fetch what
//              was written meanwhile. It is refused if it comes back, so nothing is ever undone.
//   Removed    The others have all that any of them had, and count.
//
// Any member may take the next step, and all would take the same one: so one that goes on where
// another one died needs to know no more than the lost node's record, and two at once do no harm.
// Why nothing is lost stands in docs/internals/consent.md.
#pragma once

#include <optional>
#include <vector>

#include "membership/topology/removal.h"

namespace parley::membership {

// A node that rebuilds itself leaves a removal to those that serve, if there are any.
bool may_lead_removal(const View& view);

// Are all owners up that remain? They need not serve, as a rebuild waits for the lost nodes until
// these are dropped.
bool remaining_are_up(const View& view);

// Does anybody who remains own keys? A node that changes its rack has none for a while.
bool others_have_keys(const View& view, const std::vector<NodeId>& lost);

// The status with which a removal begins.
ring::RingStatus first_step(const ring::RingRecord& ring);

struct RemovalSeen {
  ring::RingStatus status = ring::RingStatus::Normal;  // of the lost node
  bool is_up = false;                                  // it is back
  bool others_are_up = false;
  bool others_have_all = false;  // that they need of this very step
};
// The status that it gets now; nullopt: it keeps the one that it has.
std::optional<ring::RingStatus> next_step(const RemovalSeen& seen);

// Who goes on with the removal of this node unless it is told to: the first that serves, or
// the first that is up if all rebuild themselves.
std::optional<NodeId> remover_of(const View& view, const NodeId& lost);

}  // namespace parley::membership
