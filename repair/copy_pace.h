// CopyPace: when a node gives its peers the next copies, or takes more of those that they send. A
// decider.
//
// Copies may have all of a node that clients leave alone. While clients use it they get a share of
// what those get, so that requests hardly wait for them; but never less than a rate at which a
// change of the ring still ends. And they come in small portions then: whoever asks just behind one
// waits for all of it.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "base/units.h"

namespace parley::repair {

class CopyPace {
 public:
  // `least`: copies a second; of large values fewer.
  explicit CopyPace(double least) : least_(least) {}

  // How long the next ones have to wait. `served`: what was done for clients, since the start.
  Duration wait(Instant now, std::uint64_t served) {
    const Duration span = now - measured_;
    if (span >= kMeasured) {
      served_a_second_ = static_cast<double>(served - served_) / to_seconds(span);
      served_ = served;
      measured_ = now;
    }
    if (served_a_second_ < kInUse) free_at_ = now;
    return std::max<Duration>(free_at_ - now, Duration{0});
  }

  // How many of these keys are read in one go. As of the last wait().
  std::size_t portion_of(std::size_t keys) const {
    return served_a_second_ < kInUse ? keys : std::min(keys, kPortion);
  }

  // So many were moved; `bytes` are those of their sets.
  void moved(Instant now, std::size_t copies, std::size_t bytes) {
    const double weight = static_cast<double>(copies) + static_cast<double>(bytes) / kBytesOfOne;
    const double seconds = weight / std::max(least_, kShare * served_a_second_);
    free_at_ = std::max(free_at_, now) + Duration(static_cast<Duration::rep>(seconds * 1e9));
    free_at_ = std::min(free_at_, now + kWaitMost);  // whoever asks gives up after some seconds
  }

 private:
  static constexpr double kInUse = 100;  // served a second; fewer do not count
  static constexpr std::size_t kPortion = 64;
  static constexpr double kShare = 0.2;
  static constexpr double kBytesOfOne = 16 * 1024;  // what weighs as much as one copy more
  static constexpr Duration kMeasured = 100ms, kWaitMost = 1s;

  const double least_;
  double served_a_second_ = 0;
  std::uint64_t served_ = 0;  // at `measured_`
  Instant measured_{}, free_at_{};
};

}  // namespace parley::repair
