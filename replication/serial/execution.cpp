#include "replication/serial/execution.h"

#include <algorithm>

#include "base/alternative.h"
#include "replication/batch/batch_record.h"
#include "replication/crdt/expired_siblings.h"
#include "replication/expiry/touch.h"
#include "replication/serial/absorption.h"
#include "replication/serial/applied.h"
#include "replication/serial/command_bytes.h"
#include "replication/serial/key_state_of.h"
#include "replication/time/timekeeper.h"
#include "replication/version/batch_dot.h"
#include "replication/version/context_token.h"
#include "replication/version/crdt.h"
#include "replication/version/purgeable.h"
#include "replication/version/replaces_all.h"
#include "replication/version/sibling_limits.h"
#include "replication/version/write_context.h"

namespace parley::replication {
namespace {

// Retries come after a change of leader, so a young ballot keeps more results.
constexpr std::size_t kUsualResults = 16, kResultsOfYoungBallot = 128;
constexpr std::int64_t kYoungBallotMs = 2000;

Error waits_for_clocks() {
  return for_lack_of_majority(
      ErrorCode::ClockSkew,
      "this serial operation needs the clocks of most members to agree, and the key's leader "
      "has not heard enough that do: check that they are up and on time",
      to_millis(kClockPause));
}

std::uint32_t request_digest(const SerialRequest& request) {
  const WriteRequest& write = request.write;
  if (write.value) return static_cast<std::uint32_t>(hash64(*write.value));
  return static_cast<std::uint32_t>(
      hash64(encode_commands(request.commands), 1 + static_cast<std::uint64_t>(write.touch)));
}

// The attempt has its place in the key's order, so no other may win over what the key holds now.
void log_ordered(VersionSet& set, const WriteId& id, const Dot& dot, WallTime now) {
  const bool is_replaced = set.stamp() != 0 && set.siblings().front().dot != dot;
  log_attempt(set, {id, dot, set.stamp() - (is_replaced ? 1 : 0), true}, now);
}

bool is_of_owner(const Actor& actor) {
  return actor != serial_actor() && actor != batch_actor() && actor != batch_touch_actor();
}

// Logs the plain puts and deletes that `change` replaces. They are in no result log, and their
// retries may come to a later leader that has never stored them.
template <typename Change>
void log_replaced_by(VersionSet& set, const LeaderTime& time, const Change& change) {
  std::vector<LoggedAttempt> before;
  for (const Sibling& one : set.siblings()) {
    if (!one.op.is_nil() && is_of_owner(one.dot.actor) && !is_crdt(one.type()))
      before.push_back({write_id(one), one.dot, one.stamp});
  }
  change();
  for (const LoggedAttempt& one : before) {
    // A new attempt may itself have replaced this one, and the log would drop it.
    const auto continues_it = [&](const Sibling& live) {
      const bool is_new = std::ranges::count(before, live.dot, &LoggedAttempt::dot) == 0;
      return is_new ? live.op == one.id.op : live.dot == one.dot;
    };
    if (std::ranges::none_of(set.siblings(), continues_it)) log_attempt(set, one, time.safe_date());
  }
}

// Whether `plain` covers owners' writes that it has replaced, and that `proposed` has never had.
// A counter that has jumped with a restart looks the same.
bool has_unseen_writes(const VersionSet& plain, const VersionVector& proposed) {
  return std::ranges::any_of(plain.context().entries(), [&](const VersionVector::Entry& entry) {
    std::uint64_t seen = proposed.counter(entry.first);
    for (const Sibling& one : plain.siblings()) {
      if (one.dot == Dot{entry.first, seen + 1}) ++seen;
    }
    return is_of_owner(entry.first) && seen < entry.second;
  });
}

// A write that is to replace all may have been absorbed after its item had run out, as when a slow
// clock has dated it. It then gets no `ok`, unless it is all that the key holds. To replace the
// others now would be a second step, which could destroy later writes.
bool may_have_spared(const Sibling& write, const VersionSet& set, const LeaderTime& time) {
  const WallTime until = replaces_until(write);
  if (until == WallTime{} || (time.is_confirmed() && time.now() < until)) return false;
  return std::ranges::any_of(set.siblings(), [&](const auto& one) { return one.op != write.op; });
}

// If the plain attempt of such a write is gone, nothing tells whether it has spared values.
bool needs_item(const WriteRequest& write, const RoundSettings& settings) {
  return write.replaces_all && !settings.last_writer_wins;
}

Error spared_values() {
  return {ErrorCode::Unknown,
          "the write is stored, but may not have replaced all values, since it came late or a "
          "replica's clock is wrong: read the key, or write it anew"};
}

}  // namespace

Execution::Execution(Proposal& proposal, const VersionSet& plain, const RoundSettings& settings)
    : proposal_(proposal),
      set_(proposal.set),
      settings_(settings),
      time_(settings.time),
      log_(proposal.results, settings.time) {
  if (has_unseen_writes(plain, set_.context())) log_.add_unseen_writes();
  if (!plain.empty()) log_replaced_by(set_, time_, [&] { absorb_plain(set_, log_, plain, time_); });
  // Once this is chosen, a leader with a slower clock cannot show a dropped value again.
  drop_expired_values(set_, time_.to_drop());
}

void Execution::log_earlier_attempts(Proposal& proposal, const VersionSet& plain,
                                     const RoundSettings& settings) {
  VersionSet& set = proposal.set;
  if (plain.context().retries() == nullptr && set.context().retries() == nullptr) return;
  for (const Sibling& one : plain.siblings()) {
    if (one.op.is_nil() || set.context().covers(one.dot)) continue;
    SerialRequest request;
    if (!one.tombstone) request.write.value = one.value;
    MintRequest mint{{}, request.write.value, {}, one.op};
    mint.recent = settings.recent;
    const auto known = known_attempts(set, mint);
    Dot dot = known.empty() ? Dot{} : known.front().dot;
    const ResultLog results(proposal.results, settings.time);
    if (const auto led = results.find({one.op, request_digest(request)}); led && *led != nullptr)
      dot = Applied::decode(**led).dot;
    if (dot.counter == 0) continue;
    log_ordered(set, write_id(one), dot, settings.time.safe_date());
    // It is no new write that has lost by its stamp.
    if (settings.last_writer_wins) set.add_unused_dot(one.dot);
  }
}

bool Execution::holds_value(ByteView result) {
  return !result.empty() && Applied::decode(result).may_show_value();
}

void Execution::finish() {
  drop_old_attempts(set_, time_.horizon, time_.safe_date());
  drop_expired_values(set_, time_.to_drop());
  const bool is_young = time_.date().millis < proposal_.id.ballot.time.millis + kYoungBallotMs;
  log_.trim(is_young ? kResultsOfYoungBallot : kUsualResults);
  if (time_.is_confirmed()) log_.replace_outdated(holds_value, Applied::without_value);
  proposal_.results = log_.encode();
  // Releases up to 0.6 have stored kNeverPurged here for as long as the key had a fence.
  WallTime& needed = proposal_.needed_until;
  needed = std::max(
      {needed == kNeverPurged ? WallTime{} : needed, time_.safe_date(), log_.needed_until()});
}

SerialReply Execution::run(const SerialRequest& request) {
  const WriteRequest& write = request.write;
  work_ += set_.value_bytes() + request.bytes();
  Result<CausalContext> seen = CausalContext{};
  if (write.context)
    seen = open_context(settings_.cluster_key, write.keyspace, write.key, *write.context);
  const std::uint64_t last_counter = set_.context().counter(serial_actor());
  auto applied = seen ? apply_once(request, *seen) : Result<Applied>(seen.error());
  const std::optional<Error> error = applied ? applied->error : applied.error();
  SerialReply reply = error ? SerialReply::failure(*error) : SerialReply{};
  reply.needs_later_time =
      !applied && has_wrong_send_time(*error) && log_.time_for_new() > time_.date();
  reply.now = reply.needs_later_time ? log_.time_for_new() : time_.date();
  if (!applied) return reply;
  reply.is_decided = true;
  if (!reply.error) reply.outcome = Outcome::Ok;
  reply.has_changed = applied->has_changed;
  reply.touched = std::move(applied->touched);
  reply.replies = std::move(applied->replies);
  if (request.kind == SerialRequest::Kind::Read ||
      (request.kind == SerialRequest::Kind::OpenBatch && !reply.has_changed) ||
      (reply.error && reply.error->code == ErrorCode::ConditionFailed)) {
    reply.set = set_;
    reply.now = time_.now();  // by which its values are shown
  }
  if (applied->dot.counter == 0) return reply;
  if (write.retry_age && request.kind == SerialRequest::Kind::Write)
    log_ordered(set_, write_id(write.op, write.value), applied->dot, time_.safe_date());
  reply.version = to_text(applied->dot);
  // After further writes, no context says what a repeated update of a CRDT had seen.
  const bool is_overtaken =
      applied->dot.counter <= last_counter &&
      (set_.siblings().size() != 1 || set_.siblings().front().dot != applied->dot);
  if (is_overtaken && request.kind == SerialRequest::Kind::Commands && request.updates_crdt())
    return reply;
  reply.context = seal_context(settings_.cluster_key, write.keyspace, write.key,
                               context_after_write(*seen, applied->dot, set_));
  return reply;
}

Result<Execution::Applied> Execution::apply_once(const SerialRequest& request,
                                                 const CausalContext& seen) {
  using Kind = SerialRequest::Kind;
  if (request.kind == Kind::Absorb) return absorbed(request, seen);
  if (request.kind == Kind::OpenBatch) return open_batch(request.write);
  if (request.kind == Kind::Read) {
    if (auto error = unreadable()) return std::move(*error);
    return Applied{};
  }
  const ResultLog::Attempt attempt{request.write.op, request_digest(request), request.first_sent,
                                   request.is_retry,
                                   request.kind == Kind::Write && request.write.touch == Touch::No};
  const auto earlier = log_.find(attempt);
  if (!earlier) return earlier.error();
  if (*earlier != nullptr) return Applied::decode(**earlier);
  if (!time_.is_confirmed() && (time_.trust() == Trust::Refuted || request.first_sent.millis == 0))
    return waits_for_clocks();
  auto applied = request.kind == Kind::Commands     ? run_commands(request)
                 : request.write.touch != Touch::No ? touch(request.write)
                                                    : put(request, seen);
  if (!applied) return applied;
  // A failed condition is kept too, or a late attempt could succeed after its caller has heard no.
  Bytes result = applied->encode();
  work_ += result.size();
  log_.add(attempt, result.size() <= kMaxResultBytes ? std::move(result) : Bytes());
  return applied;
}

// The proposal has the plain write by now, and its coordinator waits to acknowledge it.
Result<Execution::Applied> Execution::absorbed(const SerialRequest& request,
                                               const CausalContext& seen) {
  const WriteRequest& write = request.write;
  for (const Sibling& one : request.plain.siblings()) {
    if (one.op == write.op && may_have_spared(one, set_, time_)) return Applied{spared_values()};
  }
  if (needs_item(write, settings_) &&
      std::ranges::count(request.plain.siblings(), write.op, &Sibling::op) == 0)
    return Applied{spared_values()};
  const auto& siblings = settings_.last_writer_wins ? request.plain.siblings() : set_.siblings();
  const auto own = std::ranges::find(siblings, write.op, &Sibling::op);
  if (own == siblings.end()) return Applied{.has_changed = true};
  if (settings_.last_writer_wins && (log_.has(write.op) || is_outstamped(own->dot, set_, log_)))
    return write_anew(request, *own, seen);
  // An earlier attempt at a level below a majority has not noted in the write that it replaces all.
  if (!write.replaces_all || siblings.size() == 1 || replaces_until(*own) != WallTime{})
    return Applied{.has_changed = true};
  auto value = own->tombstone ? std::nullopt : std::optional(own->value);
  return Applied{.has_changed = true,
                 .dot = replace_all(std::move(value), own->type(), expiry_item(*own).expires)};
}

// As if it had been sent here in the first place, so at most once.
Result<Execution::Applied> Execution::write_anew(const SerialRequest& request, const Sibling& lost,
                                                 const CausalContext& seen) {
  SerialRequest anew{SerialRequest::Kind::Write, request.write,   {}, {},
                     request.first_sent,         request.is_retry};
  const WallTime expires = expiry_item(lost).expires;
  if (!lost.tombstone) anew.write.value = lost.value;
  anew.write.expiry = expires == kNoExpiry ? Expiry::never() : Expiry::at(expires);
  anew.write.touch = Touch::No;
  auto applied = apply_once(anew, seen);
  if (applied) applied->touched.reset();  // the coordinator would take it for that of a touch
  return applied;
}

// The record itself shows an earlier attempt, until a purge passes the time at which it was begun.
Result<Execution::Applied> Execution::open_batch(const WriteRequest& write) {
  if (!set_.empty()) return Applied{.has_changed = set_.siblings().front().op == write.op};
  const auto batch = BatchRecord::decode(write.value ? ByteView(*write.value) : "");
  if (!batch) return batch.error();
  if (batch->begun <= time_.mark()) return batch_is_too_old();
  proposal_.needed_until = std::max(proposal_.needed_until, batch->needed_until);
  add_version({{}, write.value, {}, write.op}, 0);
  return Applied{.has_changed = true};
}

Status Execution::update_crdt(values::KeyState& state) {
  VersionSet before = set_;
  ExpiredSiblings expired(before, state.now, time_.mark(), settings_.limits.max_set_bytes);
  expired.drop_confirmed(time_.to_drop(), ReadReach::Majority);
  if (Status room = expired.check_room(state.value ? state.value->size() : 0); !room) return room;
  const Dot dot = replace_all(std::move(state.value), state.type,
                              expiry_of_update(state.expires, time_.mark()));
  const CrdtNode node{settings_.limits.max_set_bytes, time_.safe_date(), time_.horizon,
                      next_stamp(proposal_.id.ballot.time, 0)};
  Status stored = store_crdt(set_, dot, before, expired.take(), state, node);
  if (!stored) set_ = std::move(before);
  return stored;
}

std::optional<Error> Execution::unreadable() const {
  if (!std::ranges::all_of(set_.siblings(), &Sibling::is_understood)) {
    return Error{ErrorCode::Unsupported,
                 "the value was written by a later version of Parley than the key's leader runs"};
  }
  if (!time_.is_confirmed() && first_expiry(set_) != kNoExpiry) return waits_for_clocks();
  return std::nullopt;
}

Result<Execution::Applied> Execution::put(const SerialRequest& request, const CausalContext& seen) {
  const WriteRequest& write = request.write;
  if (!time_.is_confirmed() && !write.expiry.is_never()) return waits_for_clocks();
  MintRequest mint{{}, write.value, seen.vector, write.op};
  mint.own_dots = seen.own_dots;
  mint.replaces_all = write.replaces_all;
  mint.type = write.type;
  mint.expires = expiry_time(write.expiry, time_.now());
  // An owner that knew of no promise may have minted an attempt.
  const auto earlier = earlier_attempt(set_, mint);
  if (!earlier) return Applied{earlier.error()};
  if (*earlier != nullptr && may_have_spared(**earlier, set_, time_)) return spared_values();
  if (*earlier != nullptr) {
    mint.now = time_.now();
    mint.min_expires = expiry_from_first_sending(write.expiry, mint.now, write.retry_age);
    raise_expiry(set_, mint);
    return Applied{.has_changed = true, .dot = (*earlier)->dot};
  }
  mint.recent = settings_.recent;
  for (const LoggedAttempt& known : known_attempts(set_, mint)) {
    if (caller_has_seen(mint, known.dot) || is_outstamped(known.dot, set_, log_)) continue;
    if (known.dot.actor != serial_actor() && needs_item(write, settings_)) return spared_values();
    return Applied{.has_changed = true, .dot = known.dot};
  }
  if (write.retry_age && log_.may_be_unseen(request.first_sent)) {
    return Error{ErrorCode::Unknown,
                 "an earlier attempt may have been written and replaced before the key became "
                 "serial: read the key, or write it anew"};
  }
  mint.cleared = seen.cleared;
  if (write.replaces_all || settings_.last_writer_wins) see_all(mint);
  mint.now = time_.now();
  mint.written = next_stamp(time_.safe_date(), 0);
  const Result<std::vector<Dot>> absorbed = fit_into_limits(set_, mint, settings_.limits);
  if (!absorbed) return Applied{absorbed.error()};
  mint.own_dots.insert(mint.own_dots.end(), absorbed->begin(), absorbed->end());
  Applied applied{.has_changed = true};
  if (!write.value)
    applied.touched = Touched{static_cast<std::uint32_t>(live_siblings(set_, time_.now()).size())};
  const Stamp stamp = next_stamp(time_.date(), std::max(seen.stamp, set_.stamp()));
  applied.dot = add_version(std::move(mint), std::min(stamp, kStampMost));
  return applied;
}

Result<Execution::Applied> Execution::touch(const WriteRequest& write) {
  if (auto error = unreadable()) return std::move(*error);
  if (!time_.is_confirmed()) return waits_for_clocks();
  TouchDecision decision = decide_touch(set_, write.touch, write.expiry, *time_.to_write());
  if (decision.step == TouchDecision::Step::Store) set_ = std::move(decision.set);
  if (decision.step == TouchDecision::Step::Delete)
    replace_all(std::nullopt, ValueType::String, kNoExpiry);
  return Applied{.has_changed = decision.step != TouchDecision::Step::Nothing,
                 .touched = std::move(decision.found)};
}

Result<Execution::Applied> Execution::run_commands(const SerialRequest& request) {
  using Change = values::KeyState::Change;
  if (auto error = unreadable()) return std::move(*error);
  values::KeyState state = key_state_of(request.write.key, set_, time_.now());
  state.default_expiry = request.write.expiry;
  state.max_value_bytes = std::min(settings_.max_value_bytes, settings_.limits.max_set_bytes);
  state.seed = hash64(request.write.op.view(), settings_.nonce);
  state.fence = proposal_.fence;
  state.token = next_counter();
  auto replies = values::run(request.commands, state);
  work_ += state.work;
  if (state.used_clock && !time_.is_confirmed()) return waits_for_clocks();
  if (!replies) return Applied{replies.error()};
  Applied applied{.has_changed = state.change != Change::None, .replies = std::move(*replies)};
  // Callers are told that commands which failed and changed no value have written nothing.
  const bool has_failed =
      std::ranges::count(applied.replies, CommandReply::Kind::Error, &CommandReply::kind) > 0;
  if (state.fence != proposal_.fence && (applied.has_changed || !has_failed)) {
    proposal_.fence = state.fence;
    applied.has_changed = true;
  }
  if (state.change == Change::Value && is_crdt(state.type) && request.updates_crdt()) {
    if (const Status stored = update_crdt(state); !stored) return Applied{stored.error()};
  } else if (state.change == Change::Value) {
    proposal_.counter = std::max(proposal_.counter, state.token - 1);
    applied.dot = replace_all(std::move(state.value), state.type, state.expires);
    return applied;
  }
  if (state.change == Change::Expiry) touch_values(set_, state.expires, time_.now(), time_.mark());
  if (const auto live = live_siblings(set_, time_.now()); live.size() == 1)
    applied.dot = live.front().dot;
  return applied;
}

// Above the mark, so numbers go on rising when the record has been purged.
std::uint64_t Execution::next_counter() const {
  return next_stamp(time_.safe_date(),
                    std::max(proposal_.counter, set_.context().counter(serial_actor())));
}

// What depends on the earlier value keeps that value's stamp, and wins by its dot. With the clock's
// stamp it would also win over a racing put that it has not seen, which has to come after it.
// It only has to win over tombstones that others are erasing. No write up to the horizon is still
// on its way, whereas a batch from before the mark may be.
Dot Execution::replace_all(std::optional<Bytes> value, ValueType type, WallTime expires) {
  MintRequest mint{{}, std::move(value), set_.context(), {}};
  see_all(mint);
  if (mint.value) {
    mint.type = type;
    mint.expires = expires;
  }
  const Stamp above_purged = next_stamp({time_.horizon.millis + 1}, 0) - 1;
  return add_version(std::move(mint), std::max(set_.stamp(), above_purged));
}

void Execution::see_all(MintRequest& mint) const {
  mint.seen.merge(set_.context());
  const ClearedPtr all = cleared_by_replacing(set_, time_.horizon);
  if (!all) return;
  Cleared both = *all;
  if (mint.cleared) both.merge(*mint.cleared);
  mint.cleared = to_pointer(std::move(both));
}

Dot Execution::add_version(MintRequest&& mint, Stamp stamp) {
  proposal_.counter = std::max(next_counter(), mint.seen.counter(serial_actor()) + 1);
  const Dot dot{serial_actor(), proposal_.counter};
  const bool is_delete = !mint.value;
  Sibling sibling{dot, is_delete, mint.op, std::move(mint.value).value_or(Bytes())};
  if (settings_.last_writer_wins) sibling.stamp = stamp;
  if (is_delete || mint.expires != kNoExpiry)
    set_expiry_item(sibling, {next_stamp(time_.safe_date(), 0), mint.expires});
  sibling.set_type(mint.type);
  if (mint.cleared && sibling.stamp == 0) mint.cleared->store_in(sibling, time_.safe_date());
  log_replaced_by(set_, time_, [&] {
    set_.remove(mint.own_dots);
    set_.write(mint.seen, std::move(sibling));
  });
  return dot;
}

}  // namespace parley::replication
