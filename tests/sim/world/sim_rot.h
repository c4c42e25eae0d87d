// Rot: what a medium does to a record behind the store's back. Random bytes of a file are mostly
// never read, so it aims at the newest flushed value of a key, in a run or in an old table.
#pragma once

#include <string>

#include "tests/sim/world/sim_disk.h"

namespace parley::sim {

// One bit of a value, whose digest stays. In a compressed block that may cost its neighbours too.
// False: there was none, or the disk refused.
bool rot_record(SimDisk& disk, const std::string& directory, Random& random);

}  // namespace parley::sim
