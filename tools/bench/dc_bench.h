// What a second data centre costs: local latency, bytes across the WAN, and the time to fill it.
#pragma once

#include "base/units.h"

namespace parley::bench {

// Latencies are measured for `length`, and the other work grows with it. Prints a table, and
// returns the exit code.
int run_dc_bench(Duration length);

}  // namespace parley::bench
