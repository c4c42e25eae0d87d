// The system calls of one process on its SimDisk. Some reads and writes are short or interrupted,
// and some inline reads would have to wait. Once the disk's life is over, the process changes
// nothing more while it is being destroyed.
//
// Modes, owners and locks are not simulated.
#pragma once

#include <memory>
#include <string>

#include "storage/disk/file_system.h"
#include "tests/sim/world/sim_disk.h"

namespace parley::sim {

std::unique_ptr<storage::FileSystem> make_file_system(SimDisk& disk, std::string mount_point,
                                                      Random random);

}  // namespace parley::sim
