#include "replication/version/mint.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <utility>

#include "base/hash.h"
#include "replication/version/absorbing.h"
#include "replication/version/attempt_context.h"
#include "replication/version/cleared.h"
#include "replication/version/context_token.h"
#include "replication/version/expiry.h"
#include "replication/version/purgeable.h"
#include "replication/version/recent_writes.h"
#include "replication/version/replaces_all.h"
#include "replication/version/sent_write.h"
#include "replication/version/sibling_limits.h"

namespace parley::replication {
namespace {

constexpr std::int64_t kLeaseRetryMs = 50;

using Entry = VersionVector::Entry;
using Entries = std::vector<Entry>::const_iterator;

// The entries of one storage id are neighbours, epochs ascending.
std::pair<Entries, Entries> entries_of(const VersionVector& context, const StorageId& own) {
  const auto& all = context.entries();
  const Actor first{own, 0}, last{own, std::numeric_limits<std::uint64_t>::max()};
  return {std::ranges::lower_bound(all, first, {}, &Entry::first),
          std::ranges::upper_bound(all, last, {}, &Entry::first)};
}

bool is_dead(std::uint64_t epoch, const EpochBounds& bounds) {
  const std::uint64_t draw = draw_of(epoch);
  return draw < bounds.floor || (is_fleeting(epoch) && draw < bounds.start);
}

bool may_continue(std::uint64_t epoch, bool fleeting, const EpochBounds& bounds) {
  if (is_dead(epoch, bounds) || draw_of(epoch) >= bounds.next) return false;
  if (draw_of(epoch) < bounds.continue_from) return false;
  // A dot that may be seen and then lost must not be in an epoch that outlives this start. The
  // other way round is fine: a durable dot may end a fleeting epoch.
  return is_fleeting(epoch) || !fleeting;
}

// The dot to mint, if an epoch can be continued.
std::optional<Dot> continued(const LocalState& local, const MintRequest& request,
                             const StorageId& own, const EpochBounds& bounds, Minter minter) {
  const VersionVector& known = local.set.context();
  const auto [seen_first, seen_last] = entries_of(request.seen, own);
  const bool forgotten = std::any_of(seen_first, seen_last, [&](const auto& entry) {
    return entry.second > known.counter(entry.first);
  });
  if (forgotten) return std::nullopt;
  auto [first, last] = entries_of(known, own);
  // The bounds of a hint name its epoch, which need not be the highest.
  while (minter == Minter::Hint && first != last &&
         draw_of(std::prev(last)->first.epoch) >= bounds.next)
    --last;
  if (first == last) return std::nullopt;
  const auto& [actor, counter] = *std::prev(last);
  const bool fleeting = request.durability == storage::Durability::Memory;
  if (!may_continue(actor.epoch, fleeting, bounds)) return std::nullopt;
  if (counter >= bounds.start + kCountersOfLife - 1) return std::nullopt;
  // The life that ended may have told of more dots than it left on this disk.
  const bool is_earlier = draw_of(actor.epoch) < bounds.start;
  return Dot{actor, std::max(counter + 1, is_earlier ? bounds.start : 0)};
}

Error damaged() { return {ErrorCode::Damaged, "the local record is damaged", 0}; }

// A context only grows. Owners add few actors, so what their record knows is no reason to refuse a
// write. A hint adds one whenever it cannot continue an epoch. `dot`: the one that continues.
Status check_hint(const VersionSet& set, const VersionVector& seen, const std::optional<Dot>& dot) {
  const VersionVector& known = set.context();
  const auto more =
      std::count_if(seen.entries().begin(), seen.entries().end(),
                    [&](const auto& entry) { return known.counter(entry.first) == 0; });
  const std::size_t entries =
      known.entries().size() + static_cast<std::size_t>(more) + (dot ? 0 : 1);
  if (entries <= kHintContextEntriesMost) return Done{};
  return Error{ErrorCode::TooLarge,
               "the causal context of the key would name " + std::to_string(entries) +
                   " actors, and the maximum for a hint is " +
                   std::to_string(kHintContextEntriesMost) +
                   ": too many hints for this key; write it when an owner of the key is up",
               0};
}

// Only a stamp that no clock made can be the last one.
Status check_stamp(const VersionSet& set, const MintRequest& request) {
  if (!request.last_writer || std::max(request.last_writer->seen, set.stamp()) < kStampMost) {
    return Done{};
  }
  return Error{ErrorCode::TooLarge, "the key has the last stamp that there is", 0};
}

Status check_context(const VersionSet& set, const MintRequest& request,
                     const std::optional<Dot>& dot, Minter minter) {
  return minter == Minter::Hint ? check_hint(set, request.seen, dot) : Done{};
}

void log_if_retry(VersionSet& set, const MintRequest& request, const Dot& dot, Stamp stamp) {
  if (!request.retry || request.op.is_nil()) return;
  const bool confirms =
      request.retry->is_confirmed && !is_too_early(stamp, request.retry->earliest);
  log_attempt(set, {write_id(request.op, request.value), dot, stamp, confirms}, request.now);
}

MintDecision repeated(VersionSet&& set, const MintRequest& request, const Dot& dot, Stamp stamp) {
  MintDecision decision{dot, std::move(set), true};
  decision.has_raised = raise_expiry(decision.set, request);
  log_if_retry(decision.set, request, decision.dot, stamp);
  return decision;
}

bool has_seen_itself(const MintRequest& request, const std::vector<LoggedAttempt>& known) {
  const auto is_seen = [&](const LoggedAttempt& one) { return caller_has_seen(request, one.dot); };
  if (std::ranges::any_of(known, is_seen)) return true;
  const RetryLog* log = request.seen.retries();
  if (log == nullptr) return false;
  // Even a plain write needs a new op-id if it gets a dot here, or that log would drop it.
  const auto logged = log->of(write_id(request.op, request.value));
  return known.empty() ? !logged.empty() : std::ranges::any_of(logged, is_seen);
}

// An attempt with a drawn op-id and no mark is the first one, and updates are never repeated.
bool keeps_context(const MintRequest& request) {
  if (request.update) return false;
  return (request.retry || !request.is_op_drawn) && !request.last_writer;
}

MintRequest with_new_op(MintRequest request) {
  CausalContext seen(request.seen);
  seen.own_dots = request.own_dots;
  const Bytes id = mac128(request.op.view(), encode_context(seen));
  request.op = OpId::from_bytes(id).value_or(OpId{});
  return request;
}

std::optional<Error> lateness(const MintRequest& request) {
  if (request.may_be_purged) {
    return Error{ErrorCode::Expired,
                 "the write was first sent before the last purge: read the key"};
  }
  if (!request.given_up || !request.given_up()) return std::nullopt;
  return Error{ErrorCode::Expired, "the request's time was over before it could be written"};
}

// A late attempt is stamped as if it had come when its write was first sent, so it does not replace
// a later write that has arrived since. If the replica has forgotten arrivals since then, the stamp
// decides, unless it is from the future.
bool is_overtaken(const VersionSet& set, const MintRequest& request) {
  if (!request.backdated_to || !request.last_writer || request.recent == nullptr) return false;
  const auto& [wall, seen] = *request.last_writer;
  if (wall_of(set.stamp()) <= wall_of(next_stamp(wall, seen))) return false;
  return request.recent
      ->has_arrived_after(set.siblings().front(), set.context(), *request.backdated_to)
      .value_or(wall_of(set.stamp()) <= request.now);
}

}  // namespace

std::vector<LoggedAttempt> known_attempts(const VersionSet& set, const MintRequest& request) {
  const RetryLog* log = set.context().retries();
  const WriteId id = write_id(request.op, request.value);
  if (log != nullptr && !log->of(id).empty()) return {log->of(id).begin(), log->of(id).end()};
  if (request.recent == nullptr) return {};
  return request.recent->find(id, set.context());
}

bool is_in_context(const MintRequest& request, const Dot& dot) {
  return request.seen.covers(dot) || std::ranges::count(request.own_dots, dot) > 0;
}

bool caller_has_seen(const MintRequest& request, const Dot& attempt) {
  return !request.replaces_all && !is_plain_op(request.op) && is_in_context(request, attempt);
}

Result<const Sibling*> earlier_attempt(const VersionSet& set, const MintRequest& request) {
  const SentWrite sent{request.op, !request.value, request.value ? ByteView(*request.value) : ""};
  bool is_reused = false;
  for (const Sibling& sibling : set.siblings()) {  // by dot: the first is the least
    if (sibling.op != request.op) continue;
    // What a later version of Parley keeps in place of the value cannot be compared.
    if (sent_write(sibling) == sent || !sibling.is_understood()) return &sibling;
    if (sibling.tombstone && request.value && expiry_item(sibling).expires != kNoExpiry) {
      return &sibling;  // nor can a value that has expired
    }
    is_reused = true;
  }
  if (!is_reused) return nullptr;
  return Error{ErrorCode::InvalidArgument,
               "the op-id is that of another write of this key: a retry repeats the same value or "
               "delete, and a new write has an id of its own"};
}

WallTime expiry_from_first_sending(const Expiry& expiry, WallTime now, const RetryAge& age) {
  return expiry_time(expiry, {now.millis - to_millis(age.value_or(Duration{}))});
}

bool raise_expiry(VersionSet& set, const MintRequest& request) {
  if (!request.value || request.min_expires <= request.now) return false;
  const RetryLog* log = set.context().retries();
  const auto forbids = [id = write_id(request.op, request.value)](const LoggedAttempt& logged) {
    return logged.is_confirmed || logged.id != id;
  };
  bool has_raised = false;
  for (Sibling& one : set.siblings_to_edit()) {
    const bool is_attempt = one.op == request.op && one.type() == request.type &&
                            one.is_understood() && (one.tombstone || one.value == *request.value);
    const ExpiryItem item = expiry_item(one);
    if (!is_attempt || item.expires == kNoExpiry || item.expires >= request.min_expires) continue;
    // Touches, leaders and confirmed retries have checked their clocks.
    if (item.is_of_touch() || one.dot.actor == serial_actor() ||
        (log != nullptr && std::ranges::any_of(log->of(one), forbids)))
      continue;
    set_expiry_item(one, {item.touched, request.min_expires});
    one.tombstone = false;
    one.value = *request.value;
    has_raised = true;
  }
  return has_raised;
}

LocalState local_state(const storage::Found& found, OnDamage on_damage) {
  if (found.condition == storage::Condition::Missing) return {};
  if (found.condition == storage::Condition::Sound) {
    Result<VersionSet> set = VersionSet::decode(found.value);
    if (set) return {storage::Condition::Sound, std::move(*set)};
  }
  if (on_damage == OnDamage::Replace) return {storage::Condition::Missing, {}, true};
  return {storage::Condition::Damaged, {}};
}

Result<MintDecision> decide_mint(LocalState local, const MintRequest& request, const StorageId& own,
                                 EpochSource& epochs, const MintLimits& limits) {
  if (local.condition == storage::Condition::Damaged) return damaged();
  if (const SerialRecord* record = local.set.serial()) {
    if (limits.minter == Minter::Owner) return Error{ErrorCode::SerialKey, "the key has a leader"};
    auto beside = decide_mint({local.condition, record->plain}, request, own, epochs, limits);
    if (beside) beside->set.merge(local.set);
    return beside;
  }
  if (!request.op.is_nil()) {
    const Result<const Sibling*> earlier = earlier_attempt(local.set, request);
    if (!earlier) return earlier.error();
    if (const Sibling* least = *earlier)
      return repeated(std::move(local.set), request, least->dot, least->stamp);
    const auto known = known_attempts(local.set, request);
    if (has_seen_itself(request, known))
      return decide_mint(std::move(local), with_new_op(request), own, epochs, limits);
    if (!known.empty())
      return repeated(std::move(local.set), request, known.front().dot, known.front().stamp);
  }
  if (auto error = lateness(request)) return std::move(*error);
  std::optional<Dot> dot = continued(local, request, own, epochs.bounds(), limits.minter);
  const Result<std::vector<Dot>> absorbed = fit_into_limits(local.set, request, limits);
  if (!absorbed) return absorbed.error();
  for (const Status& within :
       {check_stamp(local.set, request), check_context(local.set, request, dot, limits.minter)}) {
    if (!within) return within.error();
  }
  while (!dot) {
    const auto draw = epochs.draw();
    if (!draw) return Error{ErrorCode::NotReady, "no key epoch is leased yet", kLeaseRetryMs};
    // Later dots of a hint's epoch may still be on their way when this node is an owner again.
    const bool fleeting =
        request.durability == storage::Durability::Memory || limits.minter == Minter::Hint;
    const Dot first{Actor{own, make_epoch(*draw, fleeting)}, 1};
    // Only a clone of this disk can have used it before us; what it minted must not be covered.
    if (!request.seen.covers(first) && !local.set.context().covers(first)) dot = first;
  }
  MintDecision decision{*dot, std::move(local.set), false};
  decision.adds_only_dot = decision.set.context().covers(request.seen);
  VersionSet later;
  if (is_overtaken(decision.set, request)) std::swap(later, decision.set);
  Sibling sibling{*dot, !request.value, request.op, request.value.value_or(Bytes{})};
  if (request.expires != kNoExpiry || request.written != 0)
    set_expiry_item(sibling, {request.written, request.expires});
  sibling.set_type(request.type);
  if (request.replaces_until != WallTime{}) set_replaces_until(sibling, request.replaces_until);
  if (sibling.tombstone && !absorbed->empty()) set_absorbing(sibling);
  if (keeps_context(request)) set_attempt_context(sibling, request.seen, request.own_dots);
  if (request.cleared) request.cleared->store_in(sibling, request.cleared_at);
  if (request.last_writer) {
    const auto& [wall, seen] = *request.last_writer;
    sibling.stamp = next_stamp(wall, std::max(seen, decision.set.stamp()));
  }
  const Stamp stamp = sibling.stamp;
  decision.set.remove(request.own_dots);
  decision.set.remove(*absorbed);
  decision.set.write(request.seen, std::move(sibling));
  if (!later.empty()) {
    if (!request.retry) decision.lost = decision.set;
    decision.set.merge(later);
  }
  drop_old_attempts(decision.set, request.horizon, request.now);
  log_if_retry(decision.set, request, *dot, stamp);
  return decision;
}

bool may_replace_unread(const VersionSet& incoming, const StorageId& own) {
  return oldest_attempt(incoming).millis == 0 &&
         std::ranges::none_of(incoming.siblings(),
                              [&](const Sibling& one) { return one.dot.actor.storage == own; });
}

Result<MergeDecision> decide_merge(const LocalState& local, const VersionSet& incoming,
                                   const StorageId& own, const EpochBounds& bounds,
                                   const RecentWrites* recent) {
  if (local.condition == storage::Condition::Damaged) return damaged();
  MergeDecision decision;
  if (incoming.empty()) return decision;
  const auto [first, last] = entries_of(incoming.context(), own);
  // Nothing is minted onto a serial record, so it does not matter what that has forgotten.
  const bool is_plain = incoming.serial() == nullptr && local.set.serial() == nullptr;
  for (auto at = first; is_plain && at != last; ++at) {
    const auto& [actor, counter] = *at;
    const std::uint64_t draw = draw_of(actor.epoch);
    // Beyond kEpochDrawMost our counter does not get: nothing of ours to protect.
    if (counter <= local.set.context().counter(actor) || is_dead(actor.epoch, bounds) ||
        (draw > kEpochDrawMost && draw >= bounds.next)) {
      continue;
    }
    // Told and not durable when the last life ended, or undone: what the others have comes back
    // before anything is continued. A damaged record is no part of that comparison.
    if (draw < bounds.continue_from && !local.replaced) continue;
    decision.forgotten = draw;  // epochs ascend: the last one is the highest
  }
  if (decision.forgotten) return decision;
  if (incoming.replaces(local.set)) {
    decision.changed = decision.as_it_came = true;
    return decision;
  }
  VersionSet merged = local.set;
  decision.discarded = merged.merge(incoming);
  log_known_attempts(merged, local.set, incoming, recent);
  decision.changed = merged != local.set;
  decision.set = std::move(merged);
  return decision;
}

Result<MergeDecision> decide_merge_after_purge(const LocalState& local, const VersionSet& incoming,
                                               const StorageId& own, EpochSource& epochs,
                                               WallTime horizon, const RecentWrites* recent) {
  const bool is_missing = local.condition == storage::Condition::Missing && !local.replaced;
  if (is_missing && purge_time(incoming) <= horizon) return MergeDecision{};
  auto decision = decide_merge(local, incoming, own, epochs.bounds(), recent);
  if (horizon.millis == 0 || !decision || local.replaced) return decision;
  const std::optional<std::uint64_t> forgotten = decision->forgotten;
  if (!forgotten) return decision;
  const auto fresh = epochs.draw();
  if (!fresh || *fresh <= *forgotten) return decision;
  MergeDecision merged{true, false, false, local.set, std::nullopt};
  merged.discarded = merged.set.merge(incoming);
  log_known_attempts(merged.set, local.set, incoming, recent);
  merged.set.add_unused_dot({{own, make_epoch(*fresh, false)}, 1});
  return merged;
}

}  // namespace parley::replication
