// CommitTimer: how long a disk keeps taking for its commits. It leaves out the wait in the queue
// and the time that large commits need for their bytes, so load on a sound disk does not raise it.
// Thread-safe.
#pragma once

#include <array>
#include <cstdint>
#include <mutex>
#include <optional>

#include "base/units.h"

namespace parley::storage {

class CommitTimer {
 public:
  // It has no effect while a commit is being timed.
  void begin(Instant now);
  // A commit without bytes may have needed no disk, and is not counted.
  void end(Instant now, std::size_t bytes);
  void add(Instant now, Duration took);
  void clear();

  // The lowest mean among the last four seconds that had commits, or the age of a commit that has
  // hung for 10 s. It is 0 after a minute without commits.
  Duration latency(Instant now) const;

 private:
  struct Second {
    Instant begun = Instant::min();
    Duration sum{0};
    std::int64_t commits = 0;
  };

  mutable std::mutex mutex_;
  std::optional<Instant> begun_;
  std::array<Second, 4> seconds_;  // the latest is last
};

}  // namespace parley::storage
