// FailureStreak: when attempts have failed for long enough to be worth a warning. A decider.
#pragma once

#include "base/units.h"

namespace parley::node {

class FailureStreak {
 public:
  // To be called at the end of each attempt.
  bool should_warn(Instant now, bool has_failed) {
    if (!is_failing_) warn_at_ = now + kFirstDelay;
    is_failing_ = has_failed;
    if (!has_failed || now < warn_at_) return false;
    warn_at_ = now + kInterval;
    return true;
  }

 private:
  static constexpr Duration kFirstDelay = 10s, kInterval = 60s;

  bool is_failing_ = false;
  Instant warn_at_{};
};

}  // namespace parley::node
