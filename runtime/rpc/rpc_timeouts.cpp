#include "runtime/rpc/rpc_timeouts.h"

#include <utility>

namespace parley::runtime {

TimerId RpcTimeouts::add(Instant at, Task task) {
  const TimerId id = pending_.add(at, std::move(task));
  arm();
  return id;
}

void RpcTimeouts::stop() {
  pending_.clear();
  timer_.cancel();
}

// Answered calls leave the timer standing: most calls are answered, and a timer that finds nothing
// is cheaper than moving it for each.
void RpcTimeouts::arm() {
  const auto first = pending_.first();
  if (!first || *first >= armed_at_) return;
  armed_at_ = *first;
  timer_.at(*first, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->fire();
  });
}

void RpcTimeouts::fire() {
  armed_at_ = Instant::max();
  const Instant now = loop_.now();
  while (const auto due = pending_.take_due(now, pending_.fence())) (*due)();
  arm();
}

}  // namespace parley::runtime
