#include "replication/serial/leader.h"

#include <algorithm>

#include "base/hash.h"
#include "replication/dc_levels.h"

namespace parley::replication {
namespace {

constexpr std::size_t kMaxRoundRequests = 256, kRememberedKeys = 1 << 18;
constexpr Duration kMaxBackoff = 250ms;

bool is_script_request(const PendingPtr& one) { return values::has_script(one->request->commands); }

bool next_round_has_script(const std::deque<PendingPtr>& requests) {
  const auto count = static_cast<std::ptrdiff_t>(std::min(requests.size(), kMaxRoundRequests));
  return std::any_of(requests.begin(), requests.begin() + count, is_script_request);
}

bool needs_remote_votes(const membership::ViewPtr& view, const KeyspaceId& id) {
  const auto* keyspace = view && view->has_dcs() ? view->keyspace(id) : nullptr;
  return keyspace != nullptr && needs_other_dc(*view, *keyspace, Level{});
}

}  // namespace

Leader::Leader(Coordination& parts)
    : parts_(parts),
      wan_rounds_(parts.world.loop, parts.throttles.rounds.max_bytes() / 2),
      wan_script_rounds_(parts.world.loop, parts.throttles.script_rounds.max_bytes() / 2),
      rounds_total_(parts.world.metrics, "serial_rounds_total",
                    "Rounds of Paxos that this node has led for serial keys. phase is prepare, "
                    "confirm or propose. result is won, preempted or failed.",
                    {"phase", "result"}),
      chosen_total_(rounds_total_.with({"propose", "won"})) {}

void Leader::submit(const storage::RecordKey& key, PendingPtr request) {
  const auto [at, is_new] = queues_.try_emplace(key, parts_.world.loop);
  auto& requests = at->second.requests;
  // While the own disk hangs, no round takes those that have given up.
  if (requests.size() % kMaxRoundRequests == 0)
    std::erase_if(requests, [](const PendingPtr& one) { return !one->done; });
  requests.push_back(std::move(request));
  if (is_new) step_after(at, {});
}

std::optional<Error> Leader::withdraw(const storage::RecordKey& key) {
  const auto at = queues_.find(key);
  if (at == queues_.end()) return std::nullopt;
  Queue& queue = at->second;
  if (!is_waiting(queue.turn) && !is_waiting(queue.room)) {
    const bool waited_longer = queue.begun - queue.ready > parts_.world.loop.now() - queue.begun;
    return waited_longer ? std::optional(no_time_for_commands()) : std::nullopt;
  }
  Error cause = is_waiting(queue.room) ? no_room_for_value() : no_time_for_commands();
  while (!queue.requests.empty() && !queue.requests.front()->done) queue.requests.pop_front();
  if (queue.requests.empty()) queues_.erase(at);
  return cause;
}

void Leader::step_after(Queues::iterator at, Duration pause) {
  const auto next = [this, at] {
    at->second.ready = parts_.world.loop.now();
    step_in_turn(at);
  };
  if (pause == Duration{}) return parts_.world.loop.post(alive_.guard(next));
  at->second.pause.after(pause, next);
}

void Leader::step_in_turn(Queues::iterator at) {
  Throttles& all = parts_.throttles;
  auto& turns = next_round_has_script(at->second.requests) ? all.scripts : all.commands;
  turns.run(at->second.turn, 0, [this, at] { step(at); });
}

runtime::Throttle& Leader::room_of(bool has_script, bool crosses_wan) {
  if (crosses_wan) return has_script ? wan_script_rounds_ : wan_rounds_;
  return has_script ? parts_.throttles.script_rounds : parts_.throttles.rounds;
}

// The round corrects this estimate. False: the key takes another step once it has the room.
bool Leader::find_room(Queues::iterator at) {
  Queue& queue = at->second;
  if (queue.room) return true;
  const bool has_script = next_round_has_script(queue.requests);
  const KeyspaceId& keyspace = queue.requests.front()->request->write.keyspace;
  auto& room = room_of(has_script, needs_remote_votes(parts_.world.view(), keyspace));
  const auto known = parts_.replica.known_bytes(at->first);
  std::size_t bytes = known ? Round::kCopies * *known : parts_.world.options.max_value_bytes();
  bytes += queue.requests.front()->request->bytes();
  // A script runs out of turn if its record comes from the disk, so only one may wait for that.
  if (has_script) bytes += known ? values::kMaxReplyBytes : room.max_bytes();
  queue.room = room.try_hold(bytes);
  if (queue.room) return true;
  room.run(queue.room, bytes, [this, at] { step_in_turn(at); });
  return false;
}

void Leader::step(Queues::iterator at) {
  auto& requests = at->second.requests;
  while (!requests.empty() && !requests.front()->done) requests.pop_front();
  // After a long wait, a round that has little time left would most likely end as unknown.
  const Instant now = parts_.world.loop.now(), needed = now + (now - at->second.ready) / 8;
  for (; needed > now + 1ms && !requests.empty() &&
         requests.front()->request->write.deadline < needed;
       requests.pop_front())
    fail(std::move(requests.front()), no_time_for_commands());
  if (!requests.empty()) {
    if (!find_room(at)) return;
    auto view = parts_.world.view();
    auto plan = view == nullptr ? Result<ReplicaPlan>(not_ready())
                                : plan_replicas(*view, requests.front()->request->write.keyspace,
                                                at->first.key, Level{});
    if (plan && plan->counts_self() && !plan->refusal)
      return begin_round(at, std::move(view), std::move(*plan));
    const Error error =
        plan ? plan->refusal.value_or(Error{ErrorCode::WrongRing, "this node does not own the key"})
             : plan.error();
    for (PendingPtr& one : requests) fail(std::move(one), error);
  }
  queues_.erase(at);
}

void Leader::begin_round(Queues::iterator at, membership::ViewPtr view, ReplicaPlan plan) {
  Queue& queue = at->second;
  runtime::Throttle::TicketPtr wan_room;
  std::vector<PendingPtr> batch;
  for (; !queue.requests.empty() && batch.size() < kMaxRoundRequests; queue.requests.pop_front()) {
    PendingPtr& one = queue.requests.front();
    const Level& level = one->request->write.level;
    if (level.kind != Level::Kind::Quorum && level.kind != Level::Kind::Serial) {
      const ring::DcId dc = one->request->write.from_dc.value_or(view->self_dc);
      const auto its_plan = plan_replicas(*view, plan.keyspace, plan.key.key, level, dc);
      if (const auto error = its_plan ? its_plan->refusal : its_plan.error()) {
        fail(std::move(one), *error);
        continue;
      }
      // It must not wait for that room, since local requests of the key would wait behind it.
      if (its_plan->crosses_wan() && !plan.crosses_wan() && !wan_room) {
        if (wan_rounds_.held_bytes() < wan_rounds_.max_bytes()) wan_room = wan_rounds_.try_hold(0);
        if (!wan_room) {
          fail(std::move(one), no_room_for_value());
          continue;
        }
      }
      one->level = its_plan->quorum();
      for (std::size_t i = 0; i < plan.owners.size(); ++i) {
        if (its_plan->owners[i].counts) plan.owners[i].counts = true;
      }
    }
    batch.push_back(std::move(one));
  }
  if (batch.empty()) return step_after(at, {});

  // Promises of other owners say nothing about the present ones.
  const std::uint64_t placement =
      hash64(plan.keyspace.view(), hash64(plan.key.key) + plan.ring_digest);
  if (std::exchange(queue.placement, placement) != placement) queue.memory.prepared = {};
  // Taken out, since no id may be proposed twice, whatever becomes of this round and the record.
  queue.memory.chosen = std::exchange(chosen_at(placement), 0) - placement;
  if (queue.memory.learned.empty()) queue.work = parts_.world.rpc.fence().token();
  queue.begun = parts_.world.loop.now();
  const auto place = rounds_.add(parts_, std::move(view), std::move(plan),
                                 std::exchange(queue.memory, {}), std::move(batch));
  rounds_[place].count_in(queue.room, std::move(wan_room));
  rounds_[place].start(
      [this, at](Round::End&& end) { on_round(at, std::move(end)); },
      [this, place] {
        parts_.world.loop.post(alive_.guard([this, place] { rounds_.erase(place); }));
      });
}

void Leader::on_round(Queues::iterator at, Round::End&& end) {
  using Kind = Round::End::Kind;
  Queue& queue = at->second;
  queue.memory = std::move(end.memory);
  Duration pause{};
  if (end.kind == Kind::Won && end.phase == Phase::Propose) {
    chosen_total_.add();
    chosen_at(queue.placement) = queue.memory.chosen + queue.placement;
    queue.preemptions = 0;
  } else {
    rounds_total_
        .with({to_text(end.phase), end.kind == Kind::Won      ? "won"
                                   : end.kind == Kind::Failed ? "failed"
                                                              : "preempted"})
        .add();
  }
  if (end.kind == Kind::Preempted && queue.preemptions++ > 0) {
    // The rival needs the time of two rounds.
    const Duration took = std::max<Duration>(parts_.world.loop.now() - queue.begun, 1ms);
    const Duration max =
        std::min(took * (1 << std::min(queue.preemptions, 8)), std::max(kMaxBackoff, 4 * took));
    pause = std::chrono::duration_cast<Duration>(max * parts_.random.unit());
  } else if (end.kind == Kind::Failed && end.error.code == ErrorCode::WrongRing) {
    pause = kWrongRingPause;
  } else if (end.kind == Kind::Failed) {
    // Without those that need room, the others may use the reserve.
    const auto needs_room = [](const PendingPtr& one) { return one->request->needs_room(); };
    const bool spares_some =
        end.error.code == ErrorCode::DiskFull && std::ranges::any_of(end.requests, needs_room);
    for (PendingPtr& one : end.requests) {
      if (!spares_some || needs_room(one)) fail(std::exchange(one, nullptr), end.error);
    }
    std::erase(end.requests, nullptr);
    queue.memory = {};
  }
  if (queue.memory.learned.value_bytes() <= Throttles::kUncountedBytes) queue.room.reset();
  queue.requests.insert(queue.requests.begin(), end.requests.begin(), end.requests.end());
  step_after(at, pause);
}

void Leader::fail(PendingPtr request, const Error& error) {
  request->reply = SerialReply::failure(error);
  parts_.world.loop.post([request = std::move(request)] { Pending::tell({request}); });
}

std::uint64_t& Leader::chosen_at(std::uint64_t placement) {
  chosen_.resize(kRememberedKeys);
  return chosen_[placement % kRememberedKeys];
}

}  // namespace parley::replication
