// The node's one loop: time, timers and turns. Everything above the storage threads runs on it.
// Production is Asio (asio_loop.h); a simulator implements the same interface.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>

#include "base/units.h"

namespace parley::runtime {

using Task = std::function<void()>;

// Safe from any thread.
class Clock {
 public:
  virtual ~Clock() = default;
  virtual Instant now() const = 0;
  virtual WallTime wall() const = 0;
};

enum class TimerId : std::uint64_t { None = 0 };

inline constexpr Duration kMinStandstill = 250ms;

class Loop : public Clock {
 public:
  // Runs `task` in a later turn, never inside the call; FIFO. Safe from any thread.
  virtual void post(Task task) = 0;
  // Runs `task` once at or after `at`. Loop thread only. Never inside the call.
  virtual TimerId start_timer(Instant at, Task task) = 0;
  // No effect if it ran already or is None. After it, the task will not run.
  virtual void cancel_timer(TimerId id) = 0;
  // How late the loop's last heartbeat tick ran (0 when on time): a sign that this process, not
  // its peers, is slow or was stopped.
  virtual Duration lag() const = 0;
  // For how long it has had work since its start, be it on a processor or waiting for one.
  virtual Duration busy_time() const { return {}; }
  // The longest time for which it has stood still since then (standstills.h).
  virtual Duration standstill_since(Instant /*then*/) { return {}; }
};

// One pending wake-up that dies with its owner.
class Timer {
 public:
  explicit Timer(Loop& loop) : loop_(loop) {}
  ~Timer() { cancel(); }
  Timer(const Timer&) = delete;
  Timer& operator=(const Timer&) = delete;

  // Replaces a pending wake-up. A task that holds no more than a pointer needs no allocation.
  template <typename F>
  void at(Instant when, F task) {
    cancel();
    id_ = loop_.start_timer(when, [this, task = std::move(task)]() mutable {
      id_ = TimerId::None;
      F run = std::move(task);  // the task may set this timer again, which destroys the closure
      run();
    });
  }
  template <typename F>
  void after(Duration delay, F task) {
    at(loop_.now() + delay, std::move(task));
  }
  void cancel() {
    if (pending()) loop_.cancel_timer(std::exchange(id_, TimerId::None));
  }
  bool pending() const { return id_ != TimerId::None; }

 private:
  Loop& loop_;
  TimerId id_ = TimerId::None;
};

}  // namespace parley::runtime
