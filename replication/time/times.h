// The kinds of time that deciders take. Only a Timekeeper makes them, and timekeeper.h has the
// rules.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/units.h"

namespace parley::replication {

enum class Trust : std::uint8_t {
  Refuted,      // no majority agrees on a time, and the own clock is far from the median
  Unconfirmed,  // no majority agrees on a time
  Remembered,   // a majority agreed when it last answered
  Fresh,        // a majority agrees now
};

// Values may be destroyed if they had expired by until(), or if a purge up to mark() covers them.
class DropTime {
 public:
  DropTime() = default;  // drops nothing
  WallTime until() const { return until_; }
  WallTime mark() const { return mark_; }

 private:
  friend class Time;
  friend class Timekeeper;
  DropTime(WallTime until, WallTime mark) : until_(until), mark_(mark) {}

  WallTime until_, mark_;
};

// A time that is good enough for a write. Its expiry counts from now(), and its stamp from date().
class WriteTime {
 public:
  WallTime now() const { return now_; }
  WallTime mark() const { return mark_; }
  WallTime date() const { return std::max(now_, {mark_.millis + 1}); }

 private:
  friend class Time;
  friend class Timekeeper;
  WriteTime(WallTime now, WallTime mark) : now_(now), mark_(mark) {}

  WallTime now_, mark_;
};

// What a touch may do by the own clock.
enum class TouchRule : std::uint8_t {
  Confirmed,
  Yielding,  // it shortens no life, and loses to every confirmed change that it has not read
};

// The cluster's time with its trust.
class Time {
 public:
  WallTime now() const { return time_.now(); }
  WallTime mark() const { return time_.mark(); }
  WallTime date() const { return time_.date(); }
  // This date is for numbers that only have to rise. A wrong clock would keep their record from
  // being purged.
  WallTime safe_date() const { return is_confirmed() ? date() : WallTime{mark().millis + 1}; }

  Trust trust() const { return trust_; }
  bool is_confirmed() const { return trust_ >= Trust::Remembered; }
  const WriteTime* to_write() const { return is_confirmed() ? &time_ : nullptr; }
  bool may_drop(Trust needed = Trust::Remembered) const {
    return trust_ >= needed && is_confirmed() && !is_only_local_;
  }
  // The earliest time there is has passed by every clock.
  DropTime to_drop(Trust needed = Trust::Remembered) const {
    return {may_drop(needed) ? now() : WallTime{1}, mark()};
  }

 private:
  friend class Timekeeper;
  Time(WriteTime time, Trust trust, bool is_only_local)
      : time_(time), trust_(trust), is_only_local_(is_only_local) {}

  WriteTime time_;
  Trust trust_;
  bool is_only_local_;  // as in ClusterTime
};

}  // namespace parley::replication
