// RecentCount: the events of the last one to two windows, and 0 once a whole window has had none.
// Pure.
#pragma once

#include <cstdint>
#include <utility>

#include "base/units.h"

namespace parley {

class RecentCount {
 public:
  void add(std::uint64_t events, Instant now, Duration window) {
    if (now >= quiet_at_) latest_ = 0;
    if (now >= window_end_) {
      previous_ = std::exchange(latest_, 0);
      window_end_ = now + window;
    }
    latest_ += events;
    quiet_at_ = now + window;
  }
  std::uint64_t at(Instant now) const { return now < quiet_at_ ? previous_ + latest_ : 0; }

 private:
  std::uint64_t previous_ = 0, latest_ = 0;
  Instant window_end_ = Instant::min(), quiet_at_ = Instant::min();
};

}  // namespace parley
