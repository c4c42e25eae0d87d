// --at: how long after the acknowledgement of a write its reads begin.
#pragma once

#include <string>
#include <vector>

#include "tools/cli/line/verb.h"

namespace parley::cli {

inline constexpr Duration kMomentMost = 60s;

struct MomentsOption {
  std::string text;
  std::vector<Duration> moments;  // ascending; empty: the usual ones

  void declare(Verb& verb);
  UsageError check();
};

}  // namespace parley::cli
