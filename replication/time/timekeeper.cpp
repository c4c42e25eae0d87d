#include "replication/time/timekeeper.h"

#include "replication/replica_plan.h"
#include "replication/requests.h"

namespace parley::replication {
namespace {

using ClockSource = membership::ClusterTime::Source;

bool is_touch_with_time(const WriteRequest& write) {
  return write.touch != Touch::No && !write.expiry.is_never();
}

Trust trust_to_expire(const ReplicaPlan& plan, const WriteRequest& write) {
  return is_touch_with_time(write) && !plan.is_majority() ? Trust::Fresh : trust_to_read(plan);
}

}  // namespace

Trust trust_to_read(const ReplicaPlan& plan) {
  return plan.is_majority() ? Trust::Remembered : Trust::Refuted;
}

bool needs_time(const ReplicaPlan& plan, const WriteRequest& write) {
  return write.uses_expiry() || plan.conflict_rule == membership::ConflictRule::LastWriterWins;
}

TimeNeed need_of_leader(const ReplicaPlan& plan, Instant deadline) {
  return {.deadline = deadline,
          .check = TimeNeed::Check::Full,
          .needs_peer = plan.required > 1,
          .is_local = plan.dcs && !plan.crosses_wan()};
}

TimeNeed need_of_write(const ReplicaPlan& plan, const WriteRequest& write, bool is_forwarded) {
  TimeNeed need = need_of_leader(plan, write.deadline);
  need.is_forwarded = is_forwarded;
  if (write.uses_expiry() && plan.counts_self()) need.trust = trust_to_expire(plan, write);
  const bool is_low = !plan.is_majority() || plan.level.kind == Level::Kind::One ||
                      plan.level.kind == Level::Kind::Any;
  if (is_low && !is_touch_with_time(write)) need.check = TimeNeed::Check::Quick;
  return need;
}

Error unconfirmed_clock() {
  return {ErrorCode::ClockSkew,
          "expiry needs the clocks of most members to agree, and this node has not "
          "heard enough that do: check that they are up and on time; puts and gets at the level "
          "one go on"};
}

// The pauses outlast a probe's timeout, since a member is asked for its clock once in that time.
bool may_pause_for_clocks(int pauses, Duration time_left) {
  constexpr int kMaxPauses = 40;
  return pauses < kMaxPauses && time_left > 2 * kClockPause;
}

void Timekeeper::ask(const TimeNeed& need, const Lifetime& alive, const Answer& answer) const {
  std::optional<Duration> timeout;
  if (need.check == TimeNeed::Check::Quick) timeout = options_.clock_check_timeout();
  if (need.check == TimeNeed::Check::None || timeout == Duration{0})
    return await_trust(need, alive, answer, 0);
  const auto stood_still = [this, counts = need.is_forwarded] {
    return counts ? clocks_.cluster_time().stood_still : Duration{0};
  };
  auto done = [=, this, &alive, before = stood_still()](bool is_compared) {
    if (!is_compared) {
      return answer(Error{ErrorCode::Unavailable,
                          "too few replicas answered in time to confirm this node's clock: try "
                          "again, or at another node"});
    }
    const Duration lost = stood_still() - before;
    if (lost == Duration{0} || loop_.now() + lost < need.deadline)
      return await_trust(need, alive, answer, 0);
    answer(Error{ErrorCode::ClockSkew,
                 "a replica's machine has just been paused for longer than the request's "
                 "timeout: try again"});
  };
  if (!clocks_.compare(
          {need.needs_peer, need.deadline, alive.guard(std::move(done)), timeout, need.is_local}))
    await_trust(need, alive, answer, 0);
}

void Timekeeper::await_trust(const TimeNeed& need, const Lifetime& alive, const Answer& answer,
                             int pauses) const {
  if (need.trust == Trust::Refuted)
    return answer(Time({loop_.wall(), purge_.mark}, Trust::Refuted, false));
  const Time time = now();
  if (time.trust() >= need.trust || !may_pause_for_clocks(pauses, need.deadline - loop_.now()))
    return answer(time);
  const auto again = [=, this, &alive] { await_trust(need, alive, answer, pauses + 1); };
  loop_.start_timer(loop_.now() + kClockPause, alive.guard(again));
}

Trust Timekeeper::trust_of(const membership::ClusterTime& time) const {
  if (time.is_fresh()) return Trust::Fresh;
  if (time.source == ClockSource::Remembered) return Trust::Remembered;
  return clocks_.trouble() ? Trust::Refuted : Trust::Unconfirmed;
}

Time Timekeeper::now() const {
  const membership::ClusterTime time = clocks_.cluster_time();
  return {{time.now, purge_.mark}, trust_of(time), time.is_only_local};
}

Result<WriteTime> Timekeeper::to_write(const ReplicaPlan& plan, const WriteRequest& write) const {
  if (write.uses_expiry()) {
    const membership::ClusterTime time = clocks_.cluster_time();
    if (trust_of(time) < trust_to_expire(plan, write)) return explain(unconfirmed_clock());
    if (time.source == ClockSource::OtherClocks) {
      return explain({ErrorCode::ClockSkew,
                      "this node's clock differs from those of most members, so it sets no expiry: "
                      "correct the clock"});
    }
  }
  if (needs_time(plan, write)) {
    if (auto trouble = clocks_.trouble()) return explain(std::move(*trouble));
  }
  return WriteTime(loop_.wall(), purge_.mark);
}

// A refusal may pass several nodes, of which the first explains it.
Error Timekeeper::explain(Error refusal) const {
  constexpr const char* kOpening = "; the clocks of the data centre ";
  const auto skew = clocks_.dc_skew();
  const auto view = clocks_.view();
  if (!skew || view == nullptr || refusal.message.find(kOpening) != std::string::npos)
    return refusal;
  const std::string offset =
      skew->offset < 5s
          ? std::to_string(to_millis(skew->offset)) + " ms"
          : std::to_string(std::chrono::round<std::chrono::seconds>(skew->offset).count()) + " s";
  refusal.message += kOpening + view->dc_name(skew->ahead) + " are " + offset +
                     " ahead of those of " + view->dc_name(skew->behind) +
                     ": correct the wrong ones while their nodes run";
  return refusal;
}

std::optional<DropTime> Timekeeper::to_sweep() const {
  const membership::ClusterTime time = clocks_.cluster_time();
  if (time.source != ClockSource::OwnClock || time.is_local) return std::nullopt;
  return DropTime({time.now.millis - to_millis(time.age + options_.expiry_grace())}, {});
}

WallTime Timekeeper::to_date_trash() const {
  const membership::ClusterTime time = clocks_.cluster_time();
  const Duration behind = -std::min(clocks_.offset().value_or(Duration{0}), Duration{0});
  return time.is_global() ? time.now : WallTime{loop_.wall().millis + to_millis(behind)};
}

DropTime Timekeeper::to_empty_trash(Duration trash_time) const {
  const membership::ClusterTime time = clocks_.cluster_time();
  return time.is_global() ? DropTime({time.now.millis - to_millis(trash_time)}, {}) : DropTime();
}

bool Timekeeper::confirm_since(Instant since) const {
  if (loop_.now() - clocks_.cluster_time().age >= since) return true;
  clocks_.refresh(since);
  return false;
}

}  // namespace parley::replication
