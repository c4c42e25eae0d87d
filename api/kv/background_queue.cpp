#include "api/kv/background_queue.h"

namespace parley::api::kv {

BackgroundQueue::BackgroundQueue(runtime::Loop& loop, replication::Coordinator& coordinator,
                                 std::size_t capacity, MetricRegistry& metrics)
    : loop_(loop),
      coordinator_(coordinator),
      capacity_(capacity),
      refused_(metrics, "background_refused_total",
               "Background requests that were refused to leave room for others."),
      waiting_gauge_(metrics, "background_waiting", "Background requests that wait for their turn.",
                     [this] { return static_cast<double>(waiting_.size()); }) {}

Error BackgroundQueue::refuse() {
  constexpr std::int64_t kRetryMs = 250;
  refused_.add();
  return {ErrorCode::Overloaded,
          "this node is busy, and did not begin this background request: send it again later",
          kRetryMs};
}

void BackgroundQueue::add(std::size_t cost, Instant deadline, std::function<void(bool)> then) {
  if (waiting_cost_ >= kMaxWaitingCost) return refuse_later(std::move(then));
  const Instant now = loop_.now();
  waiting_.push_back({cost, now + (deadline - now) / 2, std::move(then)});
  waiting_cost_ += cost;
  start_some();
}

void BackgroundQueue::refuse_later(std::function<void(bool)> then) {
  loop_.post(alive_.guard([then = std::move(then)] { then(false); }));
}

std::size_t BackgroundQueue::window() {
  const std::size_t all = coordinator_.in_flight();
  return window_.size(loop_.now(), all - std::min(all, running_), capacity_);
}

void BackgroundQueue::finished(std::size_t cost, Instant begun) {
  --running_;
  running_cost_ -= cost;
  const Instant now = loop_.now();
  const Duration pause = window_.pause_after(now, now - begun, cost, window());
  paused_until_ = std::max(paused_until_, now + pause);
  start_some();
}

void BackgroundQueue::start_some() {
  constexpr Duration kTick = 10ms;
  if (waiting_.empty() || std::exchange(is_starting_, true)) return;
  const std::size_t size = window();
  const Instant now = loop_.now();
  while (!waiting_.empty() && now >= paused_until_ &&
         (running_ == 0 || running_cost_ + waiting_.front().cost <= size)) {
    const Waiting next = std::move(waiting_.front());
    waiting_.pop_front();
    waiting_cost_ -= next.cost;
    running_cost_ += next.cost;
    ++running_;
    next.then(true);
  }
  is_starting_ = false;
  if (!waiting_.empty() && !timer_.pending()) timer_.after(kTick, [this] { tick(); });
}

void BackgroundQueue::tick() {
  const auto is_late = [now = loop_.now()](const Waiting& one) { return one.until <= now; };
  for (Waiting& one : waiting_) {
    if (!is_late(one)) continue;
    waiting_cost_ -= one.cost;
    refuse_later(std::move(one.then));
  }
  std::erase_if(waiting_, is_late);
  start_some();
}

}  // namespace parley::api::kv
