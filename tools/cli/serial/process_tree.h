// The processes below this one, as /proc lists them.
#pragma once

#include <sys/types.h>

#include <vector>

namespace parley::cli {

// Parents come before their children. Those in `except` are left out, with all below them.
std::vector<pid_t> descendants(const std::vector<pid_t>& except = {});

}  // namespace parley::cli
