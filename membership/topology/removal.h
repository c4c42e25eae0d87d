// What stands against the removal of a member that is lost. Deciders.
#pragma once

#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "membership/view.h"
#include "ring/ring.h"

namespace parley::membership {

inline constexpr const char* kRacksDoNotCount =
    "racks do not count in this cluster: parley enable-racks turns them on";

// Refused: it is up. `leads`: the node that is asked is fit to lead a removal.
Status may_remove(const Member& lost, bool leads);

// On both sides of a cut it would look right to remove the other one. Only one can be a majority.
// A node that rebuilds itself does not count: it may replace one that runs on the other side.
// Refused: those that remain are no majority.
Status check_majority(const View& view, const std::vector<NodeId>& lost);

}  // namespace parley::membership
