// Lanes: the tokens of a machine are dealt out among its nodes in the order of the ring. So the
// i-th node owns only keys in the i-th part of the ring, and has few peers
// (docs/internals/machines.md). Nothing relies on lanes for its correctness. Pure.
#pragma once

#include <vector>

#include "membership/layout/layout.h"

namespace parley::membership {

// The slots that a member which stays has once the change under way has ended.
const std::vector<Slot>& later_slots(const ring::RingRecord& record);

// Deals anew on each machine whose later nodes or slots differ between the two layouts. Every node
// keeps the number of slots that `next` gives it. Nodes on the ring shift to their lanes in the
// same change, and stop shifting if its cause was aborted.
void deal_lanes(const Layout& base, Layout& next);

// The node shifts because another node of its machine joins or goes.
bool shifts_for_lane(const Layout& layout, const ring::RingRecord& record);

// For plans: `later` are the records after a leave or a shift, and get the slots of their lanes.
std::vector<ring::RingRecord> with_lanes(const LayoutPtr& layout,
                                         std::vector<ring::RingRecord> later);

}  // namespace parley::membership
