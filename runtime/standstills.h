// Standstills: the last periods in which a loop did nothing while its clock went on, as when the
// process is stopped or swapped out. A busy loop has none, unless one turn is that long. Pure.
#pragma once

#include <algorithm>
#include <array>

#include "runtime/loop.h"

namespace parley::runtime {

class Standstills {
 public:
  // Periods come in order. Those shorter than kMinStandstill are ignored.
  void add(Instant begin, Instant end) {
    if (end - begin < kMinStandstill) return;
    std::shift_left(periods_.begin(), periods_.end(), 1);
    periods_.back() = {begin, end};
  }

  // They are not added up, or a throttled process would seem to stand still.
  Duration longest_since(Instant then) const {
    Duration longest{};
    for (const Period& one : periods_)
      longest = std::max(longest, one.end - std::clamp(then, one.begin, one.end));
    return longest;
  }

 private:
  struct Period {
    Instant begin, end;
  };
  std::array<Period, 16> periods_{};
};

}  // namespace parley::runtime
