#include "api/kv/background_queue.h"

#include "replication/dc_levels.h"
#include "values/table.h"

namespace parley::api::kv {

BackgroundQueue::BackgroundQueue(runtime::Loop& loop, replication::Coordinator& coordinator,
                                 std::size_t capacity, MetricRegistry& metrics,
                                 std::function<membership::ViewPtr()> view)
    : loop_(loop),
      coordinator_(coordinator),
      capacity_(capacity),
      view_(std::move(view)),
      refused_(metrics, "background_refused_total",
               "Background requests that were refused to leave room for others."),
      waiting_gauge_(
          metrics, "background_waiting", "Background requests that wait for their turn.",
          [this] { return static_cast<double>(local_.waiting.size() + wan_.waiting.size()); }) {}

Error BackgroundQueue::refuse() {
  constexpr std::int64_t kRetryMs = 250;
  refused_.add();
  return {ErrorCode::Overloaded,
          "this node is busy, and did not begin this background request: send it again later",
          kRetryMs};
}

bool BackgroundQueue::crosses_wan(const KeyspaceId& keyspace,
                                  const replication::Level& level) const {
  const auto view = view_();
  const auto* record = view && view->has_dcs() ? view->keyspace(keyspace) : nullptr;
  return record != nullptr && replication::needs_other_dc(*view, *record, level);
}

// Serial commands and batches need `quorum`, whatever their level.
bool BackgroundQueue::crosses_wan(const replication::ApplyRequest& request) const {
  if (crosses_wan(request.keyspace, request.level)) return true;
  if (!crosses_wan(request.keyspace, {})) return false;
  const auto effect = values::check(request.commands);
  return effect && *effect != values::Effect::Reads && *effect != values::Effect::Merges;
}

bool BackgroundQueue::crosses_wan(const replication::BatchRequest& request) const {
  return std::ranges::any_of(request.writes, [this](const replication::WriteRequest& write) {
    return crosses_wan(write) || crosses_wan(write.keyspace, {});
  });
}

void BackgroundQueue::add(Lane& lane, std::size_t cost, Instant deadline,
                          std::function<void(bool)> then) {
  if (lane.waiting_cost >= kMaxWaitingCost) return refuse_later(std::move(then));
  const Instant now = loop_.now();
  lane.waiting.push_back({cost, now + (deadline - now) / 2, std::move(then)});
  lane.waiting_cost += cost;
  start_some(lane);
}

void BackgroundQueue::refuse_later(std::function<void(bool)> then) {
  loop_.post(alive_.guard([then = std::move(then)] { then(false); }));
}

std::size_t BackgroundQueue::window(const Lane& lane) {
  const std::size_t all = coordinator_.in_flight();
  const std::size_t others = all - std::min(all, local_.running + wan_.running);
  const std::size_t size = window_.size(loop_.now(), others, capacity_);
  return &lane == &wan_ ? std::min(size, capacity_ / 8 + 1) : size;
}

void BackgroundQueue::finished(Lane& lane, std::size_t cost, Instant begun) {
  --lane.running;
  lane.running_cost -= cost;
  const Instant now = loop_.now();
  const Duration pause = window_.pause_after(now, now - begun, cost, window(lane));
  lane.paused_until = std::max(lane.paused_until, now + pause);
  start_some(lane);
}

void BackgroundQueue::start_some(Lane& lane) {
  constexpr Duration kTick = 10ms;
  if (lane.waiting.empty() || std::exchange(lane.is_starting, true)) return;
  const std::size_t size = window(lane);
  const Instant now = loop_.now();
  while (!lane.waiting.empty() && now >= lane.paused_until &&
         (lane.running == 0 || lane.running_cost + lane.waiting.front().cost <= size)) {
    const Waiting next = std::move(lane.waiting.front());
    lane.waiting.pop_front();
    lane.waiting_cost -= next.cost;
    lane.running_cost += next.cost;
    ++lane.running;
    next.then(true);
  }
  lane.is_starting = false;
  if (!lane.waiting.empty() && !timer_.pending()) timer_.after(kTick, [this] { tick(); });
}

void BackgroundQueue::tick() {
  const auto is_late = [now = loop_.now()](const Waiting& one) { return one.until <= now; };
  for (Lane& lane : {std::ref(local_), std::ref(wan_)}) {
    for (Waiting& one : lane.waiting) {
      if (!is_late(one)) continue;
      lane.waiting_cost -= one.cost;
      refuse_later(std::move(one.then));
    }
    std::erase_if(lane.waiting, is_late);
    start_some(lane);
  }
}

}  // namespace parley::api::kv
