// CopyPace: when a node gives its peers the next copies, hints or listing, or takes more of the
// copies that they send. A decider.
//
// Copies may have all of a node that clients leave alone. While clients use it, copies come in
// small portions, since whoever asks just behind one waits for all of it. After each portion the
// node rests for much longer than that took. A portion takes longer the more requests are in front
// of it, so the rate falls as the node gets busy, down to a least one.
//
// The last step of a change of the ring is urgent: keys have one owner less while it lasts, and a
// leave that takes too long over it steps back. So copies go at the highest rate then, and listings
// are free.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "base/units.h"

namespace parley::repair {

class CopyPace {
 public:
  // What was done in one go.
  struct Portion {
    std::size_t copies = 0, bytes = 0;  // bytes of their sets
    std::size_t listed = 0;             // keys
    Duration took{};
    bool urgent = false;
  };
  static constexpr std::size_t kCopiesMost = 64, kListedMost = 256;  // while clients are there

  // `least`: copies a second; of large values fewer.
  explicit CopyPace(double least) : least_(least) {}

  // How long the next portion has to wait. `served`: what was done for clients, since the start.
  Duration wait(Instant now, std::uint64_t served) {
    const Duration span = now - measured_;
    if (span >= kMeasured) {
      in_use_ = static_cast<double>(served - served_) / to_seconds(span) >= kInUse;
      served_ = served;
      measured_ = now;
    }
    if (!in_use_) free_at_ = now;
    return std::max<Duration>(free_at_ - now, Duration{0});
  }
  // By clients, as of the last wait().
  bool is_in_use() const { return in_use_; }

  void done(Instant now, const Portion& portion) {
    const double weight = static_cast<double>(portion.copies) +
                          static_cast<double>(portion.bytes) / kBytesOfOne +
                          static_cast<double>(portion.urgent ? 0 : portion.listed) / kListedOfOne;
    const double slowest = weight / least_;
    const double rest = portion.urgent ? 0 : kRest * to_seconds(portion.took);
    const double seconds = std::clamp(rest, slowest / kRange, slowest);
    free_at_ = std::max(free_at_, now) + Duration(static_cast<Duration::rep>(seconds * 1e9));
    free_at_ = std::min(free_at_, now + kWaitMost);  // whoever asks gives up after some seconds
  }

 private:
  static constexpr double kInUse = 100;  // served a second; fewer do not count
  static constexpr double kRest = 100;   // times as long as a portion took
  static constexpr double kRange = 8;    // the highest rate, in times the least
  // What weighs as much as one copy more.
  static constexpr double kBytesOfOne = 16 * 1024, kListedOfOne = 64;
  static constexpr Duration kMeasured = 100ms, kWaitMost = 1s;

  const double least_;
  bool in_use_ = false;
  std::uint64_t served_ = 0;  // at `measured_`
  Instant measured_{}, free_at_{};
};

}  // namespace parley::repair
