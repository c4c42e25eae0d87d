#include "replication/version/retry_log.h"

#include <algorithm>
#include <iterator>
#include <tuple>

#include "base/hash.h"
#include "replication/version/absorbing.h"
#include "replication/version/attempt_context.h"
#include "replication/version/cleared.h"
#include "replication/version/expiry.h"
#include "replication/version/serial_record.h"

namespace parley::replication {
namespace {

std::uint32_t digest_for_id(ByteView value) {
  return static_cast<std::uint32_t>(hash64(value)) | 1U;
}

bool is_logged_before(const LoggedAttempt& a, const LoggedAttempt& b) {
  return std::tie(a.id, a.dot) < std::tie(b.id, b.dot);
}

auto expiry_order(const Sibling& one) {
  const ExpiryItem item = expiry_item(one);
  return std::tuple(item.is_of_touch(), item.touched, item.expires == kNoExpiry, item.expires,
                    one.tombstone, without_attempt_context(one.items));
}

// An attempt may stand for deletes that the replaced one has not seen. It has absorbed them, or has
// read the key anew and taken over their cleared entries.
bool leaves_tombstone(const Sibling& attempt) {
  return is_absorbing(attempt) || has_cleared_item(attempt);
}

Sibling tombstone_of(const Sibling& attempt) {
  const Cleared cleared(attempt);
  // The stamp lets this tombstone win over all copies of a put.
  Stamp written = expiry_item(attempt).touched;
  for (const Cleared::Entry& one : cleared.entries())
    written = std::max(written, next_stamp(one.date, 0));
  Sibling tombstone{attempt.dot, true, {}, {}};
  set_expiry_item(tombstone, {written, kNoExpiry});
  set_absorbing(tombstone);
  cleared.store_in(tombstone, {});
  return tombstone;
}

// An attempt that was stored before 0.6 does not tell its context. If nothing else is there, a
// repeat must have replaced its own write. Absorbed deletes count as being there.
bool may_have_replaced_itself(std::span<const Sibling> siblings, std::ptrdiff_t replaced) {
  if (std::ranges::any_of(siblings, is_absorbing)) return false;
  return replaced == std::ssize(siblings);
}

// Null: none of them is touched or confirmed. Among siblings, an attempt that is not logged may be
// replaced alone, so the order of merges would decide whether its touch had counted.
const Sibling* source_of_expiry(std::span<const LoggedAttempt> logged,
                                const std::vector<Sibling*>& attempts) {
  const Sibling* source = nullptr;
  for (const Sibling* one : attempts) {
    const auto own = std::ranges::find(logged, one->dot, &LoggedAttempt::dot);
    const bool is_touched = expiry_item(*one).is_of_touch();
    const bool counts =
        own != logged.end() ? is_touched || own->is_confirmed : is_touched && one->stamp != 0;
    if (counts && (source == nullptr || expiry_order(*source) < expiry_order(*one))) source = one;
  }
  return source;
}

}  // namespace

WriteId write_id(const OpId& op, const std::optional<Bytes>& value) {
  return {op, value ? digest_for_id(*value) : 0};
}

WriteId write_id(const Sibling& sibling) {
  return {sibling.op, sibling.tombstone ? 0 : digest_for_id(sibling.value)};
}

std::span<const LoggedAttempt> RetryLog::of(const WriteId& id) const {
  const auto found = std::equal_range(attempts.begin(), attempts.end(), LoggedAttempt{id, {}},
                                      [](const auto& a, const auto& b) { return a.id < b.id; });
  return {found.first, found.second};
}

std::span<const LoggedAttempt> RetryLog::of(const Sibling& sibling) const {
  const auto first =
      std::ranges::lower_bound(attempts, WriteId{sibling.op}, {}, &LoggedAttempt::id);
  if (first == attempts.end() || first->id.op != sibling.op) return {};
  const bool has_expired = sibling.tombstone && expiry_item(sibling).expires != kNoExpiry;
  return of(has_expired ? first->id : write_id(sibling));
}

void RetryLog::merge(const RetryLog& other) {
  dropped = std::max(dropped, other.dropped);
  std::vector<LoggedAttempt> all;
  all.reserve(attempts.size() + other.attempts.size());
  std::ranges::merge(attempts, other.attempts, std::back_inserter(all), is_logged_before);
  attempts.clear();
  for (const LoggedAttempt& one : all) {
    if (attempts.empty() || is_logged_before(attempts.back(), one)) attempts.push_back(one);
    LoggedAttempt& kept = attempts.back();
    kept.stamp = std::min(kept.stamp, one.stamp);
    kept.is_confirmed = kept.is_confirmed || one.is_confirmed;
    kept.time = std::max(kept.time, one.time);
  }
}

void RetryLog::trim() {
  if (attempts.size() > kMaxAttempts) {
    std::vector<WallTime> times(attempts.size());
    std::ranges::transform(attempts, times.begin(), &LoggedAttempt::time);
    std::ranges::nth_element(times, times.begin() + kMaxAttempts, std::greater());
    dropped = std::max(dropped, times[kMaxAttempts]);
  }
  std::erase_if(attempts, [this](const LoggedAttempt& one) { return one.time <= dropped; });
}

void RetryLog::encode(ByteWriter& out, const VersionVector& context) const {
  out.number(static_cast<std::uint64_t>(dropped.millis));
  out.number(static_cast<std::uint32_t>(attempts.size()));
  for (const LoggedAttempt& one : attempts) {
    out.raw(one.id.op.view());
    out.number(one.id.digest);
    out.number(context.index_of(one.dot.actor));
    out.number(one.dot.counter);
    out.number(one.stamp);
    out.number(static_cast<std::uint8_t>(one.is_confirmed));
    out.number(static_cast<std::uint64_t>(one.time.millis));
  }
}

std::optional<RetryLog> RetryLog::decode(ByteReader& in, const VersionVector& context) {
  constexpr std::uint64_t kMaxTime = std::uint64_t{1} << 62;
  const auto dropped_at = in.number<std::uint64_t>();
  const auto count = in.number<std::uint32_t>();
  if (!in.ok() || dropped_at > kMaxTime || (dropped_at == 0 && count == 0) ||
      count > std::min(kMaxAttempts, in.left() / kAttemptBytes))
    return std::nullopt;
  RetryLog log{{}, {static_cast<std::int64_t>(dropped_at)}};
  log.attempts.reserve(count);
  for (std::uint32_t i = 0; i < count; ++i) {
    const WriteId id{OpId::from_bytes(in.raw(sizeof(OpId))).value_or(OpId{}),
                     in.number<std::uint32_t>()};
    const auto index = in.number<std::uint32_t>();
    if (id.op.is_nil() || index >= context.entries().size()) return std::nullopt;
    const Dot dot{context.entries()[index].first, in.number<std::uint64_t>()};
    const auto stamp = in.number<Stamp>();
    const auto flag = in.number<std::uint8_t>();
    const auto time = in.number<std::uint64_t>();
    const LoggedAttempt one{id, dot, stamp, flag == 1, {static_cast<std::int64_t>(time)}};
    if (dot.counter == 0 || !context.covers(dot) || flag > 1 || time <= dropped_at ||
        time > kMaxTime || (i > 0 && !is_logged_before(log.attempts.back(), one)))
      return std::nullopt;
    log.attempts.push_back(one);
  }
  return log;
}

void drop_replaced_attempts(const RetryLog& log, std::vector<Sibling>& siblings) {
  const auto is_gone = [&siblings](const LoggedAttempt& attempt) {
    return !std::ranges::binary_search(siblings, attempt.dot, {}, &Sibling::dot);
  };
  std::vector<Dot> replaced;
  for (Sibling& one : siblings) {
    if (one.dot.actor == serial_actor()) continue;
    const auto logged = log.of(one);
    mark_if_new_write(one, logged);
    if (std::ranges::any_of(logged, is_gone) && !is_new_write(one)) replaced.push_back(one.dot);
  }
  if (replaced.empty() || may_have_replaced_itself(siblings, std::ssize(replaced))) return;
  const auto is_replaced = [&](const Sibling& one) {
    return std::ranges::binary_search(replaced, one.dot);
  };
  std::erase_if(siblings,
                [&](const Sibling& one) { return is_replaced(one) && !leaves_tombstone(one); });
  for (Sibling& one : siblings) {
    if (is_replaced(one)) one = tombstone_of(one);
  }
}

std::pair<Stamp, Dot> rank_of(const RetryLog& log, const Sibling& sibling) {
  std::pair rank(sibling.stamp, sibling.dot);
  if (sibling.dot.actor == serial_actor()) return rank;
  for (const LoggedAttempt& one : log.of(sibling)) {
    if (one.is_confirmed) rank = std::min(rank, std::pair(one.stamp, one.dot));
  }
  return rank;
}

void share_expiry(const RetryLog& log, std::span<Sibling> siblings) {
  for (const Sibling& one : siblings) {
    if (one.items.empty() || std::ranges::count(siblings, one.op, &Sibling::op) == 1) continue;
    const auto logged = log.of(one);
    if (logged.empty() || logged.front().id.digest == 0) continue;
    std::vector<Sibling*> attempts;
    for (Sibling& other : siblings) {
      if (other.op == one.op && log.of(other).data() == logged.data()) attempts.push_back(&other);
    }
    const Sibling* source = source_of_expiry(logged, attempts);
    if (source == nullptr) continue;
    for (Sibling* other : attempts) {
      if (expiry_item(*other).is_of_touch() && expiry_order(*source) < expiry_order(*other))
        continue;
      // Attempts with different contexts have removed different parts of a CRDT.
      const Cleared own(*other);
      other->items = with_context_of(*other, source->items);
      own.store_in(*other, {});
      other->tombstone = source->tombstone;
      other->value = source->value;
    }
  }
}

bool has_retried_sibling(const VersionSet& set) {
  const RetryLog* log = set.context().retries();
  return log != nullptr && std::ranges::any_of(set.siblings(), [log](const Sibling& one) {
           return !log->of(one).empty();
         });
}

void log_attempt(VersionSet& set, LoggedAttempt attempt, WallTime now) {
  WallTime newest;
  if (const RetryLog* log = set.context().retries()) {
    for (const LoggedAttempt& known : log->of(attempt.id)) {
      if (known.dot == attempt.dot && (known.is_confirmed || !attempt.is_confirmed)) return;
    }
    newest = log->dropped;
    for (const LoggedAttempt& one : log->attempts) newest = std::max(newest, one.time);
  }
  attempt.time = std::max(now, WallTime{newest.millis + 1});
  set.merge_retries({{attempt}});
}

void confirm_attempt(VersionSet& set, const WriteId& id, WallTime earliest, WallTime now) {
  const RetryLog* log = set.context().retries();
  if (log == nullptr) return;
  const auto logged = log->of(id);
  if (logged.empty() || std::ranges::any_of(logged, &LoggedAttempt::is_confirmed)) return;
  LoggedAttempt attempt = *std::ranges::max_element(logged, {}, &LoggedAttempt::stamp);
  for (const Sibling& one : set.siblings()) {
    if (log->of(one).data() == logged.data()) attempt = {id, one.dot, one.stamp};
  }
  attempt.is_confirmed = !is_too_early(attempt.stamp, earliest);
  log_attempt(set, attempt, now);
}

void drop_old_attempts(VersionSet& set, WallTime horizon, WallTime now) {
  const WallTime oldest = oldest_attempt(set);
  const WallTime until = std::min(horizon, WallTime{now.millis - RetryLog::kMinAgeMs});
  if (oldest.millis != 0 && oldest <= until) set.merge_retries({{}, until});
}

WallTime oldest_attempt(const VersionSet& set) {
  const RetryLog* log = set.context().retries();
  if (log == nullptr || log->attempts.empty()) return {};
  return std::ranges::min_element(log->attempts, {}, &LoggedAttempt::time)->time;
}

}  // namespace parley::replication
