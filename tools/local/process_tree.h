// The processes below a process, as /proc lists them.
#pragma once

#include <sys/types.h>

#include <vector>

namespace parley::local {

// Parents come before their children. Those in `except` are left out, with all below them.
std::vector<pid_t> descendants(pid_t root, const std::vector<pid_t>& except = {});

}  // namespace parley::local
