// Rewrites the files of a node that does not run into format 3, with the same contents. Its next
// start then scans an old table, and migrates it amid whatever else happens.
#pragma once

#include <string>

#include "tests/sim/world/sim_disk.h"

namespace parley::sim {

// False, with nothing changed: the disk is empty, damaged, full, or amid a migration or a salvage.
bool rewrite_in_old_format(SimDisk& disk, const std::string& directory);

}  // namespace parley::sim
