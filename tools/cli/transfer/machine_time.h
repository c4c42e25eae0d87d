// This machine's clock, for what no node can be asked about.
#pragma once

#include <chrono>

#include "base/units.h"

namespace parley::cli {

inline WallTime machine_time() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return {std::chrono::duration_cast<std::chrono::milliseconds>(now).count()};
}

}  // namespace parley::cli
