// LargeWrites: the queue in which a client's large puts wait while 16 MiB of them are under way. A
// crowd of them would otherwise fill the queues of the nodes' stores, and end as refused or
// unknown. Loop thread only.
#pragma once

#include <functional>
#include <list>
#include <utility>

#include "base/units.h"
#include "runtime/loop.h"

namespace parley::client {

class LargeWrites {
 public:
  static bool is_large(std::size_t bytes) { return bytes >= 16_KiB; }

  explicit LargeWrites(runtime::Loop& loop) : loop_(loop) {}

  // `go_on` comes once, perhaps inside the call, and with false at `until`. After true, call
  // leave() when the write has ended. A small write never waits.
  void enter(std::size_t bytes, Instant until, std::function<void(bool)> go_on) {
    if (!is_large(bytes)) return go_on(true);
    Waiting& one = waiting_.emplace_back(loop_);
    one.bytes = bytes;
    one.go_on = std::move(go_on);
    one.timer.at(until, [&one] { std::exchange(one.go_on, nullptr)(false); });
    admit();
  }
  void leave(std::size_t bytes) {
    if (!is_large(bytes)) return;
    bytes_ -= bytes;
    admit();
  }

 private:
  static constexpr std::size_t kMaxBytes = 16_MiB;
  struct Waiting {
    explicit Waiting(runtime::Loop& loop) : timer(loop) {}
    std::size_t bytes = 0;
    std::function<void(bool)> go_on;  // null: its time is over
    runtime::Timer timer;
  };

  void admit() {
    while (!waiting_.empty() && bytes_ < kMaxBytes) {
      const auto go_on = std::move(waiting_.front().go_on);
      if (go_on) bytes_ += waiting_.front().bytes;
      waiting_.pop_front();
      if (go_on) go_on(true);
    }
  }

  runtime::Loop& loop_;
  std::list<Waiting> waiting_;
  std::size_t bytes_ = 0;
};

}  // namespace parley::client
