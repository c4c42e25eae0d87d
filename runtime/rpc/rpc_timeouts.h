// The deadlines of all outstanding calls behind one timer of the loop.
#pragma once

#include <memory>

#include "runtime/asio/timer_queue.h"
#include "runtime/loop.h"

namespace parley::runtime {

class RpcTimeouts : public std::enable_shared_from_this<RpcTimeouts> {
 public:
  explicit RpcTimeouts(Loop& loop) : loop_(loop), timer_(loop) {}
  TimerId add(Instant at, Task task);
  void remove(TimerId id) { pending_.cancel(id); }
  void stop();

 private:
  void arm();
  void fire();

  Loop& loop_;
  TimerQueue pending_;
  Instant armed_at_ = Instant::max();
  Timer timer_;
};

}  // namespace parley::runtime
