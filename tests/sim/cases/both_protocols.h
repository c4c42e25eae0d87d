// For cases that have to hold under a layout, and in a cluster that is not upgraded yet.
#pragma once

#include "tests/sim/run/quiet.h"

namespace parley::sim {

// The case runs twice. Call it once in each run.
inline RunOptions with_and_without_layout() {
  RunOptions options = three_nodes();
  options.layout = GENERATE(true, false);
  return options;
}

}  // namespace parley::sim
