// The defaults of the limits of bytes follow the memory that the process may use.
// docs/operate/sizing.md has their sum.
#pragma once

#include <cstdint>

#include "tools/daemon/daemon_config.h"

namespace parley::daemon {

// The lowest of the machine's memory, the limits of the cgroup, and `ulimit -m`.
std::uint64_t usable_memory();

// Lowers the limits that nobody has set to their shares of `memory`.
void fit_defaults(DaemonConfig& config, std::uint64_t memory);
// Raises the disk's reserve, unless it is set, since all these nodes may draw on it at once.
void share_disk(DaemonConfig& config, std::uint32_t nodes);

}  // namespace parley::daemon
