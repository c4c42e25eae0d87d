// CommandThrottle: keeps scripts and other costly commands from holding the loop. After about 2 ms
// of their work, further ones wait in order until others have had as much time. A driver.
#pragma once

#include <algorithm>
#include <deque>
#include <functional>

#include "base/lifetime.h"
#include "runtime/loop.h"

namespace parley::replication {

class CommandThrottle {
 public:
  explicit CommandThrottle(runtime::Loop& loop) : timer_(loop) {}

  // `task` may come inside the call. Each is of a request, so the coordinator's limits bound them.
  void run(std::function<void()> task) {
    if (waiting_.empty() && work_ < kMaxWork) return task();
    waiting_.push_back(std::move(task));
  }

  // As values::KeyState counts it.
  void spend(std::size_t work) {
    work_ += work;
    if (timer_.pending() && work_ < kMaxWork) return;
    const Duration took(static_cast<Duration::rep>(work_ / kWorkPerNanosecond));
    timer_.after(std::max<Duration>(took, 2ms), [this] {
      work_ = 0;
      resume();
    });
  }

 private:
  static constexpr std::size_t kMaxWork = 8_MiB, kWorkPerNanosecond = 4;

  void resume() {
    for (bool is_alive = true; is_alive && !waiting_.empty() && work_ < kMaxWork;) {
      const auto task = std::move(waiting_.front());
      waiting_.pop_front();
      auto note_alive = alive_.guard([&is_alive] { is_alive = true; });
      is_alive = false;
      task();  // it may destroy the node
      note_alive();
    }
  }

  std::size_t work_ = 0;
  std::deque<std::function<void()>> waiting_;
  runtime::Timer timer_;
  Lifetime alive_;
};

}  // namespace parley::replication
