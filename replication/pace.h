// Pace: how many requests a node may have under way so that each is answered in time. A decider.
//
// A node that takes more than it can answer while clients wait does all of the work for nobody. So
// it takes no more than it answers in a second. It measures that only while many are under way:
// else the figure would tell how many were asked.
#pragma once

#include <algorithm>
#include <cstddef>
#include <limits>

#include "base/units.h"

namespace parley::replication {

class Pace {
 public:
  // So many are taken at any pace.
  static constexpr std::size_t kAlways = 1024;

  // One was answered; `under_way` are not.
  void answered(Instant now, std::size_t under_way) {
    if (under_way < kCrowd) {
      answered_ = 0;
      // How slow it was in an earlier crowd says little of the next one.
      if (now - measured_ > kRemembered) a_second_ = std::numeric_limits<double>::infinity();
      return;
    }
    if (answered_++ == 0) begun_ = now;
    const Duration span = now - begun_;
    if (span < kMeasured) return;
    a_second_ = static_cast<double>(answered_) / to_seconds(span);
    answered_ = 0;
    measured_ = now;
  }

  bool allows(std::size_t under_way) const {
    return under_way < kAlways || static_cast<double>(under_way) < a_second_;
  }
  // They are more than it answers in a quarter of a second, and enough to keep it busy.
  bool is_crowded(std::size_t under_way) const {
    return under_way >= kAlways / 4 * 3 && static_cast<double>(4 * under_way) >= a_second_;
  }
  // Until those under way are answered.
  Duration wait(std::size_t under_way) const {
    const double seconds = static_cast<double>(under_way) / a_second_;
    return std::clamp(Duration(static_cast<Duration::rep>(seconds * 1e9)), kWaitLeast, kWaitMost);
  }

 private:
  // Less than kAlways, or a node that takes no more than that would never find out that it can.
  static constexpr std::size_t kCrowd = kAlways / 2;
  static constexpr Duration kMeasured = 200ms, kRemembered = 10s;
  static constexpr Duration kWaitLeast = 100ms, kWaitMost = 2s;

  double a_second_ = std::numeric_limits<double>::infinity();  // not known yet
  std::size_t answered_ = 0;                                   // since `begun_`
  Instant begun_{}, measured_{};
};

}  // namespace parley::replication
