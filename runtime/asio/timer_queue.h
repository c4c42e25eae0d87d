// Pending timers in order of time, then of age. A value: the loop asks it what is due.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/units.h"
#include "runtime/loop.h"

namespace parley::runtime {

class TimerQueue {
 public:
  TimerId add(Instant at, Task task);
  // False when it ran, was cancelled or never was.
  bool cancel(TimerId id);
  void clear();
  std::optional<Instant> first() const;
  // The first timer due at `now` that is older than `before` (see fence()); nullopt when none is.
  std::optional<Task> take_due(Instant now, std::uint64_t before);
  // Timers added from now on are no older than this: a task that starts a timer which is due
  // already waits for the next turn, so one turn always ends.
  std::uint64_t fence() const { return added_; }
  std::size_t size() const { return slots_.size() - free_.size(); }

 private:
  // Most timers are cancelled: then the place is free at once, and the entry stays until it comes
  // first or every other one is such.
  struct Slot {
    Task task;
    std::uint32_t use = 1;  // tells one timer from the next in the same place; never 0
  };
  struct Entry {
    Instant at;
    std::uint64_t age;
    std::uint32_t slot, use;
    bool operator>(const Entry& other) const {
      return at != other.at ? at > other.at : age > other.age;
    }
  };
  bool is_pending(const Entry& entry) const { return slots_[entry.slot].use == entry.use; }
  Task free(std::uint32_t slot);
  void drop_cancelled();

  std::vector<Slot> slots_;
  std::vector<std::uint32_t> free_;
  std::vector<Entry> entries_;  // a heap, the first one on top, which is pending
  std::uint64_t added_ = 0;
};

}  // namespace parley::runtime
