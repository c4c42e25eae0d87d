// When a write was sent, by the monotonic clock of the node that receives it. Pure.
//
// A time that is too early could make a write lose to one that had ended before it began. So every
// estimate is the latest time that is possible. Only a sender whose clock has stood still breaks
// that rule, and it finds that out from the age in the reply.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "base/result.h"
#include "base/units.h"

namespace parley {

// Smaller delays and errors are ignored.
inline constexpr Duration kSendTimeTolerance = 50ms;
// Two monotonic clocks drift apart by at most one part in so many.
inline constexpr std::int64_t kDriftDivisor = 200;

// A clock reading as it travels: milliseconds, modulo 2^32.
inline std::uint32_t travelling_ms(Instant now) {
  return static_cast<std::uint32_t>(to_millis(now.time_since_epoch()));
}

inline Duration time_between(std::uint32_t earlier_ms, std::uint32_t later_ms) {
  return std::chrono::milliseconds(static_cast<std::int32_t>(later_ms - earlier_ms));
}

// The instant of a reading of this machine's clock, but no later than `now`.
inline Instant past_instant(std::uint32_t own_ms, Instant now) {
  return now - std::max(time_between(own_ms, travelling_ms(now)), Duration{});
}

// An upper bound of the receiver's clock minus the sender's. Either end may keep it.
class ClockOffset {
 public:
  // Takes the readings of a trip to the receiver. Returns how much quicker it seems than the last
  // one that counted.
  Duration add_trip(std::uint32_t sender_ms, std::uint32_t receiver_ms, Instant now) {
    const std::uint32_t offset = receiver_ms - sender_ms + kRoundingMs;
    if (measured_ && time_between(offset, latest(0, now)) < Duration{}) return {};
    const Duration fall = measured_ ? time_between(offset, offset_) : Duration{};
    offset_ = offset;
    measured_ = now;
    return fall;
  }
  // Takes those of a trip back. If they contradict the bound, the next trip sets it anew.
  void add_return(std::uint32_t receiver_ms, std::uint32_t sender_ms, Instant now) {
    if (time_between(latest(sender_ms, now), receiver_ms) > Duration{}) measured_.reset();
  }
  // The most that the receiver's clock can have shown when the sender's showed this.
  std::uint32_t latest(std::uint32_t sender_ms, Instant now) const {
    const auto drift = to_millis(now - measured_.value_or(now)) / kDriftDivisor;
    return sender_ms + offset_ + static_cast<std::uint32_t>(drift);
  }

 private:
  static constexpr std::uint32_t kRoundingMs = 3;
  std::uint32_t offset_ = 0;
  std::optional<Instant> measured_;
};

// Whether a node has taken a write for older than its sender knows it to be.
inline bool is_misdated(std::uint32_t age_ms, Duration elapsed) {
  return std::chrono::milliseconds(age_ms) > elapsed + elapsed / kDriftDivisor + kSendTimeTolerance;
}

inline Error misdated_write() {
  return {ErrorCode::Unknown,
          "its sender had stood still, or the clocks of two replicas differ, so the write may have "
          "lost to an earlier one: write it again, with a new op-id"};
}

}  // namespace parley
