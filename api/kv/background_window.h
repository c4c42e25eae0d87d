// BackgroundWindow: how much background work a node may have in flight. A decider.
//
// All requests share the queues of loop, network and disk, so each waits for the background work
// that is ahead of it. The window therefore shrinks as the load of the others grows. It never
// closes. Its unit is a read or a small write of one key.
#pragma once

#include <algorithm>
#include <cstddef>

#include "base/units.h"

namespace parley::api::kv {

class BackgroundWindow {
 public:
  // Alone: all that one import sends, and less than replication::Pace always allows.
  static constexpr std::size_t kAlone = 768, kShared = 128, kMin = 8;

  explicit BackgroundWindow(Instant now) : period_start_(now), shared_until_(now) {}

  // For each request that is not in the background. It needs no clock.
  void note_foreground() { ++arrivals_; }

  // `others`: such requests that are in flight. `capacity`: how many of any kind the node takes.
  std::size_t size(Instant now, std::size_t others, std::size_t capacity) {
    if (arrivals_ > 0) shared_until_ = period_start_ + kRemembered;
    if (now - period_start_ >= kPeriod) {
      // Reads that are answered at once are never in flight, so each request counts for 1 ms.
      const auto millis = static_cast<std::size_t>(to_millis(now - period_start_));
      last_load_ = std::max(peak_, arrivals_ / millis);
      arrivals_ = peak_ = 0;
      period_start_ = now;
    }
    peak_ = std::max(peak_, others);
    const std::size_t load = std::max({peak_, last_load_, kLightLoad});
    const std::size_t share = is_shared(now) ? kShared * kLightLoad / load : kAlone;
    const std::size_t room = capacity / 2 - std::min(capacity / 2, others);
    return std::max(std::min(share, room), std::clamp<std::size_t>(capacity / 16, 1, kMin));
  }

  // Whether there were other requests lately, as size() has last seen it.
  bool is_shared(Instant now) const { return now < shared_until_; }

  // A request that is larger than the window runs alone, and is followed by this pause.
  Duration pause_after(Instant now, Duration took, std::size_t cost, std::size_t window) const {
    if (cost <= window || !is_shared(now)) return {};
    const auto times = static_cast<Duration::rep>(std::min(cost / window - 1, kMaxPauseFactor));
    return std::min(took * times, kMaxPause);
  }

 private:
  static constexpr std::size_t kLightLoad = 2, kMaxPauseFactor = 7;
  static constexpr Duration kPeriod = 20ms, kRemembered = 1s, kMaxPause = 400ms;

  std::size_t arrivals_ = 0, peak_ = 0;  // in this period
  std::size_t last_load_ = 0;
  Instant period_start_, shared_until_;
};

}  // namespace parley::api::kv
