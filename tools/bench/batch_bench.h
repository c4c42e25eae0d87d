// What an atomic batch of ten costs three real nodes, beside ten puts.
#pragma once

#include "base/units.h"

namespace parley::bench {

// Prints a table, and returns the exit code.
int run_batch_bench(Duration each_load);

}  // namespace parley::bench
