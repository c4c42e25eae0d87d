// The kinds of time that deciders take. Only a Timekeeper makes them, and timekeeper.h has the
// rules.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/units.h"

namespace parley::replication {

class Timekeeper;

enum class Trust : std::uint8_t {
  Refuted,      // no majority agrees on a time, and the own clock is far from the median
  Unconfirmed,  // no majority agrees on a time
  Remembered,   // a majority agreed when it last answered
  Fresh,        // a majority agrees now
};

// What had expired by this time may be destroyed. By default that is nothing.
class DropTime {
 public:
  DropTime() = default;
  WallTime until() const { return until_; }

 private:
  friend class Time;
  friend class Timekeeper;
  explicit DropTime(WallTime until) : until_(until) {}

  WallTime until_;
};

// The cluster's time with its trust.
class Time {
 public:
  // Readers hide what has expired by this time.
  WallTime now() const { return now_; }
  Trust trust() const { return trust_; }
  bool is_confirmed() const { return trust_ >= Trust::Remembered; }

  // Whatever is written gets this date, which lies after the purge mark.
  WallTime date() const { return std::max(now_, after_mark()); }
  WallTime mark() const { return mark_; }
  // This date is for numbers that only have to rise. A wrong clock would keep their record from
  // being purged.
  WallTime safe_date() const { return is_confirmed() ? date() : after_mark(); }

  bool may_drop() const { return may_drop_; }
  DropTime drop_time() const { return DropTime(may_drop_ ? date() : after_mark()); }

 private:
  friend class Timekeeper;
  Time(WallTime now, WallTime mark, Trust trust, bool may_drop)
      : now_(now), mark_(mark), trust_(trust), may_drop_(may_drop) {}
  WallTime after_mark() const { return {mark_.millis + 1}; }

  WallTime now_, mark_;
  Trust trust_;
  bool may_drop_;
};

// The own clock, found good enough for the stamp and the expiry of one write.
class WriteTime {
 public:
  WallTime now() const { return now_; }
  WallTime mark() const { return mark_; }

 private:
  friend class Timekeeper;
  WriteTime(WallTime now, WallTime mark) : now_(now), mark_(mark) {}

  WallTime now_, mark_;
};

}  // namespace parley::replication
