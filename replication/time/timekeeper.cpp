#include "replication/time/timekeeper.h"

#include <algorithm>
#include <cstdlib>
#include <memory>

#include "base/alternative.h"
#include "replication/replica_plan.h"
#include "replication/requests.h"

namespace parley::replication {
namespace {

using ClockSource = membership::ClusterTime::Source;

constexpr Duration kQuickCheckTimeout = 250ms;

bool is_low_level(const ReplicaPlan& plan) {
  return !plan.is_majority() || plan.level.kind == Level::Kind::One ||
         plan.level.kind == Level::Kind::Any;
}

Error late_date() {
  return {
      ErrorCode::Unknown,
      "a replica's machine had been paused, or its clock has jumped, so the write may have got "
      "a wrong time: repeat it, or where the last writer wins, write it again with a new op-id"};
}

// It is confirmed only by a majority, so it has to wait for slow members too.
bool needs_full_check(const ReplicaPlan& plan, const WriteRequest& write) {
  return write.touch != Touch::No && (!write.expiry.is_never() || !plan.is_majority());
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

TimeNeed need_of_write(const ReplicaPlan& plan, const WriteRequest& write, bool is_forwarded,
                       bool is_retry) {
  TimeNeed need = need_of_leader(plan, write.deadline);
  need.is_forwarded = is_forwarded;
  if (write.uses_expiry() && plan.counts_self()) need.trust = trust_to_read(plan);
  if (!is_low_level(plan) || needs_full_check(plan, write)) return need;
  const bool overrides_others = is_retry || write.touch != Touch::No;
  need.check = overrides_others ? TimeNeed::Check::Quick : TimeNeed::Check::Optional;
  return need;
}

// The date of a retry overrides that of an attempt which may have been acknowledged. A caller's
// repeat can raise a late expiry, but cannot tell a late stamp from that of an old write.
bool checks_first(const ReplicaPlan& plan, const WriteRequest& write, bool is_retry) {
  if (write.touch != Touch::No) return false;
  return is_retry ||
         (!write.is_op_drawn && plan.conflict_rule == membership::ConflictRule::LastWriterWins);
}

Error unconfirmed_clock() {
  return for_lack_of_majority(
      ErrorCode::ClockSkew,
      "expiry needs the clocks of most members to agree, and this node has not "
      "heard enough that do: check that they are up and on time; this needs a majority; "
      "available instead: gets, puts, deletes and longer TTLs at the level one");
}

Error unconfirmed_shortening() {
  return for_lack_of_majority(
      ErrorCode::ClockSkew,
      "shortening a value's lifetime needs the clocks of most members to agree, and this node "
      "has not heard enough that do: check that they are up and on time; this needs a majority"
      "; available instead: a delete, a new put with a short TTL, or lengthening the lifetime");
}

// The pauses outlast a probe's timeout, since a member is asked for its clock once in that time.
bool may_pause_for_clocks(int pauses, Duration time_left) {
  constexpr int kMaxPauses = 40;
  return pauses < kMaxPauses && time_left > 2 * kClockPause;
}

void Timekeeper::ask(const TimeNeed& need, const Lifetime& alive, const Answer& answer) const {
  std::optional<Duration> timeout;
  if (need.check == TimeNeed::Check::Optional) timeout = options_.clock_check_timeout();
  if (need.check == TimeNeed::Check::Quick)
    timeout = std::max<Duration>(options_.clock_check_timeout(), kQuickCheckTimeout);
  if (need.check == TimeNeed::Check::None || timeout == Duration{0} ||
      (need.deferred && is_steady_since(need.deferred->begun, clocks_.cluster_time())))
    return await_trust(need, alive, answer, 0);
  const Duration before =
      need.deferred ? need.deferred->stood_still : clocks_.cluster_time().stood_still;
  auto done = [=, this, &alive](bool is_compared) {
    if (!is_compared) {
      return answer(Error{ErrorCode::Unavailable,
                          "too few replicas answered in time to confirm this node's clock: try "
                          "again, or at another node"});
    }
    const Duration lost =
        need.is_forwarded ? clocks_.cluster_time().stood_still - before : Duration{0};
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

// Answers that closely follow each other are not all looked at, so a jump casts doubt for a while.
bool Timekeeper::is_steady_since(Instant since, const membership::ClusterTime& time) const {
  using membership::PeerClocks;
  if (time.source != ClockSource::OwnClock || time.last_jump + PeerClocks::kRoundTripMost >= since)
    return false;
  const std::optional<Duration> offset = clocks_.offset();
  return offset && std::chrono::abs(*offset) <= PeerClocks::kMinJump;
}

// No machine has two copies of a key, so one of two replicas is on another one.
std::optional<DeferredCheck> Timekeeper::defer_check(const ReplicaPlan& plan) const {
  if (is_low_level(plan) || plan.required < 2) return std::nullopt;
  const membership::ClusterTime time = clocks_.cluster_time();
  if (!is_steady_since(loop_.now(), time)) return std::nullopt;
  return DeferredCheck{loop_.now(), time.now, time.stood_still};
}

void Timekeeper::check_date(TimeNeed need, const Lifetime& alive,
                            const std::function<void(const Status&)>& done) const {
  const DeferredCheck dated = need.deferred.value();
  if (is_steady_since(dated.begun, clocks_.cluster_time())) return done(Done{});
  need.trust = Trust::Remembered;
  ask(need, alive, [this, dated, done](const Result<Time>& time) {
    if (!time || !time->is_confirmed()) return done(late_date());
    // This is what the own clock would show by now if nobody had set it.
    const std::int64_t unset = dated.wall.millis + to_millis(loop_.now() - dated.begun);
    const std::int64_t median = loop_.wall().millis - to_millis(clocks_.offset().value_or(0s));
    const auto error = std::max(std::abs(unset - time->now().millis), std::abs(unset - median));
    done(error <= to_millis(clocks_.max_offset()) ? Status(Done{}) : late_date());
  });
}

// Either majority will do, so the own data centre and the whole cluster are asked side by side.
void Timekeeper::await_majority(Instant deadline, const Lifetime& alive,
                                const std::function<void()>& done) const {
  const TimeNeed need{.deadline = loop_.now() + (deadline - loop_.now()) / 2,
                      .trust = Trust::Fresh};
  const auto open = std::make_shared<int>(2);
  const auto then = [=, this, &alive](bool has_majority) {
    if (*open == 0) return;
    *open = has_majority ? 0 : *open - 1;
    if (has_majority)
      return await_trust(
          need, alive, [done](const auto&) { done(); }, 0);
    if (*open == 0) done();
  };
  for (const bool is_local : {true, false}) {
    if (!clocks_.compare({.deadline = need.deadline,
                          .done = alive.guard(then),
                          .is_local = is_local,
                          .needs_majority = true}))
      then(!is_local);  // A cluster of one machine is its own majority.
  }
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

Time Timekeeper::at(Instant earlier) const {
  Time time = now();
  time.time_.now_.millis -= to_millis(loop_.now() - earlier);
  return time;
}

Result<WriteTime> Timekeeper::to_write(const ReplicaPlan& plan, const WriteRequest& write) const {
  if (write.uses_expiry()) {
    const membership::ClusterTime time = clocks_.cluster_time();
    if (trust_of(time) < trust_to_read(plan)) return explain(unconfirmed_clock());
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

// A fresh time alone is too little, since it stays fresh for seconds into a cut.
TouchRule Timekeeper::to_touch(const ReplicaPlan& plan, Instant check_begun) const {
  if (plan.is_majority()) return TouchRule::Confirmed;
  const membership::ClusterTime time = clocks_.cluster_time();
  return time.is_fresh() && time.answered_until >= check_begun ? TouchRule::Confirmed
                                                               : TouchRule::Yielding;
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
