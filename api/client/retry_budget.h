// RetryBudget: may a call ask a further node although that adds to the load? Pure.
//
// When a cluster has more to do than it can, nodes refuse calls as overloaded or keep silent. If
// every call then asked the next node too, the load would double just when it is too high. So, of
// late, at most one such request follows on five calls, apart from the first hundred. "Of late"
// fades: what was counted ten seconds ago counts a third. A node that is down, or whose connection
// broke, costs the cluster nothing, so another is always asked in its place. Nor does a request
// count that was served after a refusal: it shows that the cluster has room.
#pragma once

#include <algorithm>
#include <chrono>
#include <cmath>

#include "base/units.h"

namespace parley::client {

class RetryBudget {
 public:
  void called(Instant now) {
    fade(now);
    calls_ += 1;
  }

  // True: ask it, which is counted.
  bool take(Instant now) {
    fade(now);
    if (further_ + 1 > kFirstFew + kShare * calls_) return false;
    further_ += 1;
    return true;
  }
  // Takes back the count of a retry that was served after a refusal.
  void give_back() { further_ = std::max(further_ - 1, 0.0); }

 private:
  static constexpr double kShare = 0.2, kFirstFew = 100;
  static constexpr std::chrono::duration<double> kMemory{10};

  void fade(Instant now) {
    const double left = std::exp(-(now - last_) / kMemory);
    calls_ *= left;
    further_ *= left;
    last_ = now;
  }

  double calls_ = 0, further_ = 0;
  Instant last_{};
};

}  // namespace parley::client
