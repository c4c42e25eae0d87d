// ClockJumps: tells how long the cluster's time has kept pace with this node's monotonic clock.
// Only within that period does a difference of two times prove an age. Pure.
#pragma once

#include <optional>

#include "base/units.h"

namespace parley::replication {

class ClockJumps {
 public:
  // The first time counts as a jump, since nothing is known of the clocks before it.
  Duration time_since_jump(WallTime time, Instant now) {
    const auto offset = std::chrono::milliseconds(time.millis) -
                        std::chrono::duration_cast<std::chrono::milliseconds>(now - Instant{});
    if (!offset_ || std::chrono::abs(offset - *offset_) > kMaxDrift) {
      offset_ = offset;
      jumped_ = now;
    }
    return now - jumped_;
  }

 private:
  static constexpr std::chrono::milliseconds kMaxDrift = 5s;

  std::optional<std::chrono::milliseconds> offset_;
  Instant jumped_;
};

}  // namespace parley::replication
