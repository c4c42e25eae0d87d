// NodeClock: what one connection knows of its node's monotonic clock, by which writes tell when
// they were sent (base/send_time.h). One question about it is under way at a time. Pure.
#pragma once

#include <utility>

#include "base/send_time.h"

namespace parley::client {

class NodeClock {
 public:
  // The monotonic clock of a suspended machine stands still, which its wall clock shows.
  bool is_current(Instant now, WallTime wall) const {
    if (!valid_from_) return false;
    const Duration elapsed = now - *valid_from_;
    const Duration missed = std::chrono::milliseconds(wall.millis - wall_.millis) - elapsed;
    return elapsed < kMaxAge && missed < kSendTimeTolerance;
  }
  // A busy connection asks ahead, so that its writes never wait.
  bool should_ask(Instant now, WallTime wall) const {
    return !asked_ && (!is_current(now, wall) || now - valid_from_.value_or(now) > kMaxAge / 2);
  }
  // Then no date is too early for a write that was first sent at that time.
  bool was_compared_since(Instant time) const { return compared_ >= time; }
  bool is_asking() const { return asked_.has_value(); }
  bool has_answered() const { return round_trip_.has_value(); }

  void asked(Instant now) {
    asked_ = now;
    has_undated_ = false;
  }
  // An answer that took much longer than the one before says little, and does not make the clock
  // current.
  void answered(std::uint32_t node_ms, Instant now, WallTime wall) {
    const Instant sent = std::exchange(asked_, {}).value_or(now);
    const Duration before = std::exchange(round_trip_, now - sent).value_or(Duration{});
    compared_ = sent;
    offset_.add_return(node_ms, travelling_ms(now), now);
    offset_.add_trip(travelling_ms(sent), node_ms, now);
    if (has_undated_ || now - sent > 2 * (before + kSendTimeTolerance)) return;
    valid_from_ = now;
    wall_ = wall;
  }
  void forget() {
    valid_from_.reset();
    offset_ = {};
    last_dated_.reset();
  }

  // WriteOptions.sentAtMs for a write that leaves now.
  std::uint32_t date_write(Instant now, WallTime wall) {
    if (!is_current(now, wall)) {
      has_undated_ = true;
      return 0;
    }
    const std::uint32_t date = std::max(offset_.latest(travelling_ms(now), now), 1U);
    // A quicker answer lowers the estimate, which must not put a write before one still under way.
    if (last_dated_ && now - *last_dated_ < kMaxAge && time_between(date, last_date_) > Duration{})
      return last_date_;
    last_dated_ = now;
    last_date_ = date;
    return date;
  }

 private:
  static constexpr Duration kMaxAge = kSendTimeTolerance * kDriftDivisor;

  ClockOffset offset_;
  std::optional<Instant> asked_, valid_from_, last_dated_;
  Instant compared_ = Instant::min();
  std::uint32_t last_date_ = 0;
  WallTime wall_;  // at `valid_from_`
  std::optional<Duration> round_trip_;
  // A write behind the last question counts from its arrival. Until it has arrived, a dated one
  // would be ordered before it.
  bool has_undated_ = false;
};

}  // namespace parley::client
