// These functions draw which kinds of faults a seed has. Some kinds never meet, because together
// they would excuse what the checkers are meant to find.
#pragma once

#include <vector>

#include "base/random.h"
#include "tests/sim/faults/fault.h"

namespace parley::sim {

std::vector<Fault> draw_basic_faults(Random random);

// Each of the following adds faults to `on`, and removes those that do not go with them.

// Adds new addresses, copies or losses of disks, changes of the ring or keyspaces, or an upgrade.
std::vector<Fault> add_layout_faults(std::vector<Fault> on, Random random);
// Adds the harder forms of pauses, wrong clocks and one-way cuts where `on` has the plain ones.
std::vector<Fault> add_harder_faults(std::vector<Fault> on, Random random);
// Adds the faults of whole data centres. `may_change` allows centres to be added, removed and lost.
std::vector<Fault> add_dc_faults(std::vector<Fault> on, bool may_change, Random random);

}  // namespace parley::sim
