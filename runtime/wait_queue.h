// WaitQueue: tasks wait here until a condition holds, or their own time is over. The one whose time
// ends first goes first. The condition is polled, so nobody has to tell of its changes. Callers
// bound how many wait. A driver.
#pragma once

#include <functional>
#include <map>
#include <utility>

#include "runtime/loop.h"

namespace parley::runtime {

class WaitQueue {
 public:
  WaitQueue(Loop& loop, std::function<bool()> is_open)
      : loop_(loop), is_open_(std::move(is_open)), timer_(loop) {}

  // Nobody passes those that wait.
  bool must_wait() const { return !waiting_.empty() || !is_open_(); }
  std::size_t size() const { return waiting_.size(); }
  // `task` comes in a later turn, and must not destroy the queue.
  void add(Instant until, Task task) {
    waiting_.emplace(until, std::move(task));
    if (!timer_.pending()) timer_.after(kPoll, [this] { release(); });
  }

 private:
  static constexpr Duration kPoll = 1ms;
  static constexpr int kMaxTasksPerTurn = 128;

  void release() {
    const Instant now = loop_.now();
    int left = kMaxTasksPerTurn;
    for (; left > 0 && !waiting_.empty() && (waiting_.begin()->first <= now || is_open_()); --left)
      waiting_.extract(waiting_.begin()).mapped()();
    if (!waiting_.empty()) timer_.after(left == 0 ? Duration{0} : kPoll, [this] { release(); });
  }

  Loop& loop_;
  const std::function<bool()> is_open_;
  std::multimap<Instant, Task> waiting_;
  Timer timer_;
};

}  // namespace parley::runtime
