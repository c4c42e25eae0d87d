// How soon a follower hears of a write, on three real nodes that are otherwise idle.
#pragma once

#include "base/units.h"

namespace parley::bench {

// Prints a table, and returns the exit code.
int run_watch_bench(Duration length);

}  // namespace parley::bench
