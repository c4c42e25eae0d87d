// What stands against the removal of a member that is lost. Deciders.
#pragma once

#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "membership/layout/layout.h"
#include "membership/view.h"
#include "ring/ring.h"

namespace parley::membership {

inline constexpr const char* kRacksDoNotCount =
    "racks do not count in this cluster: parley enable-racks turns them on";

// Refused: it is up.
Status may_remove(const Member& lost);

// On both sides of a cut it would look right to remove the other one. Only one can be a majority.
// A node that rebuilds itself does not count: it may replace one that runs on the other side.
// Refused: those that remain are no majority.
Status check_majority(const View& view, const std::vector<NodeId>& lost);

// Refused: these are the last nodes of a centre that has replicas.
Status check_dcs_remain(Layout layout, const std::vector<NodeId>& lost);

// Two removals that are harmless by themselves may lose data together. An order must name all nodes
// that have the last copies of a key. It may take a majority of the copies together with removals
// that its plan has counted, which is the plan of `view`. `layout` is the one that it would change.
// Refused: the message has the command that names all.
Status check_other_removals(const View& view, const Layout& layout,
                            const std::vector<NodeId>& lost);

}  // namespace parley::membership
