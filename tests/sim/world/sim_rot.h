// Rot: what a medium does to a record behind the store's back. Random bytes of a file are mostly
// never read, so it aims at the newest flushed value of a key.
#pragma once

#include <string>

#include "tests/sim/world/sim_disk.h"

namespace parley::sim {

// One bit of a value, whose digest stays. In a compressed block that may cost its neighbours too.
// False: there was none.
bool rot_record(SimDisk& disk, Random& random);

// Changes the last byte of a sort key in the journal or in a run, while no store has the disk open.
// Returns the name of the file; empty if there was no such key.
std::string rot_sort_key(SimDisk& disk, const std::string& directory, Random& random);
// The same for the newest entry of this key in the journal, with the bits to flip.
bool rot_key_in_journal(SimDisk& disk, const std::string& directory, ByteView key, char bits);

}  // namespace parley::sim
