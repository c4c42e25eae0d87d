// A node's own time: what its clocks show, its pauses, and how long its turns take.
#include <utility>

#include "tests/fake/fake_world.h"

namespace parley::fake {

WallTime wall_at(Instant now) { return {1'780'000'000'000 + to_millis(now.time_since_epoch())}; }

Instant Loop::world_time() const { return frozen_at_.value_or(world_.now()); }
Instant Loop::now() const { return drift_.of(world_time()); }
WallTime Loop::wall() const { return wall_at(now() + frozen_for_ + wall_skew_); }
void Loop::set_rate(double rate) { drift_.set(rate, world_time()); }

void Node::forget_events() {
  const auto held = std::exchange(held_, {});  // destroyed after the tables are whole again
  const auto waiting = std::exchange(turns_.waiting, {});
}

void Node::pause() {
  if (std::exchange(paused_, true)) return;
  paused_at_ = world_.now();
}

void Node::freeze() {
  if (paused_) return;
  pause();
  loop_.frozen_at_ = world_.now();
}

Duration Node::frozen_for(Instant since) const {
  Duration sum{0};
  for (auto at = standstills_.lower_bound(since); at != standstills_.end(); ++at) sum += at->second;
  return sum;
}

void Node::thaw() {
  if (!std::exchange(loop_.frozen_at_, std::nullopt)) return;
  thawed_at_ = world_.now();
  const Duration away = world_.now() - paused_at_;
  paused_at_ = world_.now();
  standstills_[world_.now()] += away;
  loop_.drift_.delay(away);
  loop_.frozen_for_ += away;
  loop_.wall_skew_ -= away;
  auto events = world_.queue_.take_of(*this);
  for (auto& [key, event] : std::exchange(held_, {})) {
    if (event.kind == detail::EventKind::Timer) {
      events.emplace_back(key.second, std::move(event));
    } else {
      held_.emplace(key, std::move(event));
    }
  }
  for (auto& [key, event] : events) {
    if (event.kind == detail::EventKind::Timer)
      key.first = std::max(key.first + away, world_.now());
    world_.queue_.add(key, std::move(event), world_.rank(*this, key.first));
  }
}

void Node::resume() {
  if (!std::exchange(paused_, false)) return;
  thaw();
  resumed_at_ = world_.now();
  const Duration away = *resumed_at_ - paused_at_;
  loop_.set_lag(away);
  loop_.pauses_.add(loop_.now() - away, loop_.now());
  for (const auto& weak : world_.sides_) {
    const auto side = weak.lock();
    if (!side || side->node != this || away < runtime::kMinStandstill) continue;
    side->dates.after_standstill(std::max(loop_.now() - away, side->made), side->unread());
  }
  for (auto& [key, event] : std::exchange(held_, {})) {
    const auto sequence = ++world_.sequence_;
    if (event.kind == detail::EventKind::Timer) {
      if (!world_.timers_.has(key.second.second)) continue;
      // The timer keeps its number, so that it can still be cancelled.
      world_.queue_.add({world_.now(), sequence},
                        {this, detail::EventKind::Post,
                         [&world = world_, id = key.second.second, task = std::move(event.task)] {
                           if (world.timers_.remove(id)) task();
                         }},
                        world_.rank(*this, world_.now()));
      continue;
    }
    world_.queue_.add({world_.now(), sequence}, std::move(event), world_.rank(*this, world_.now()));
  }
  world_.add(world_.now() + 100ms, *this, detail::EventKind::Post,
             [this] { loop_.set_lag(Duration{0}); });
}

// The event waits, behind all that fell due before it; false: its turn is now.
bool World::waits(detail::Event& event, const detail::EventKey& key) {
  Node& node = *event.node;
  detail::Turns& turns = node.turns_;
  if (turns.waiting.empty() && turns.busy_until <= now_) {
    turns.busy_until = now_ + turns.cost;
    node.loop_.busy_time_ += turns.cost;
    return false;
  }
  turns.waiting.emplace_back(key, std::move(event));
  if (turns.waiting.size() == 1) work_off_later(node);
  return true;
}

void World::work_off_later(Node& node) {
  add(node.turns_.busy_until, wire_, detail::EventKind::Arrival, [this, &node] {
    detail::Turns& turns = node.turns_;
    if (turns.waiting.empty()) return;  // buried meanwhile
    if (turns.busy_until > now_) return work_off_later(node);
    auto [key, event] = std::move(turns.waiting.front());
    turns.waiting.pop_front();
    turns.busy_until = now_ + turns.cost;
    node.loop_.busy_time_ += turns.cost;
    node.loop_.set_lag(turns.waiting.empty() ? Duration{0} : now_ - key.first);
    if (!turns.waiting.empty()) work_off_later(node);
    if (node.paused_) return hold(std::move(event), key);
    run(event, key.second);
  });
}

}  // namespace parley::fake
