#include "tests/sim/truth/sibling_ledger.h"

#include <algorithm>

#include "base/plain_op.h"
#include "replication/version/retry_log.h"
#include "replication/version/sibling_limits.h"

namespace parley::sim {
namespace {

using replication::Sibling;

// A write need not absorb those that overlap it, and clients send no more than these at once.
constexpr std::size_t kMaxOverlappingWrites = 10;
constexpr Duration kMinRetryDelay = 15ms;  // as in History::was_sent_once()

bool is_judged(const std::string& key) { return !may_be_purged(key) || is_equal_put_key(key); }

// Attempts share their op-id, and equal plain puts its beginning.
OpId shown_as(OpId op) {
  if (is_plain_op(op)) std::fill(op.octets.begin() + kPlainOpSharedBytes, op.octets.end(), 0);
  return op;
}

bool are_alike(const Sibling& a, const Sibling& b) {
  if (a.tombstone || b.tombstone) return a.tombstone == b.tombstone;
  return is_plain_op(a.op) && shown_as(a.op) == shown_as(b.op);
}

// A marked retry absorbs, and is absorbed, only where the puts are far apart in time.
bool is_logged(const replication::VersionSet& set, const Sibling& one) {
  const replication::RetryLog* log = set.context().retries();
  return log != nullptr && !log->of(one).empty();
}

// A full key refuses one write after the other.
void fail_once(History& history, const std::string& rule, const std::string& key,
               std::string what) {
  const auto is_it = [&](const Violation& one) { return one.rule == rule && one.key == key; };
  if (std::ranges::none_of(history.violations(), is_it)) history.fail(rule, key, std::move(what));
}

}  // namespace

SiblingLedger::Values SiblingLedger::values_of(const replication::VersionSet& set) {
  Values values;
  for (const Sibling& one : set.siblings()) {
    if (!one.tombstone) values[one.dot] = {shown_as(one.op), one.value.size()};
  }
  return values;
}

// A new delete may take the place of other deletes, whether or not its writer has seen them.
std::vector<const Sibling*> SiblingLedger::note(Key& key, const replication::VersionSet& set) {
  std::vector<const Sibling*> fresh;
  for (const Sibling& one : set.siblings()) {
    if (!key.known.insert(one.dot).second) continue;
    fresh.push_back(&one);
    const auto number = history_.write_with(one.op);
    if (!number || !one.tombstone) continue;
    for (const auto& [dot, other] : key.deletes) {
      if (set.context().covers(dot) && std::ranges::count(set.siblings(), dot, &Sibling::dot) == 0)
        history_.write(*number).absorbed.insert(other);
    }
    key.deletes[one.dot] = *number;
    history_.write(*number).stored_as.insert(one.dot);
  }
  return fresh;
}

// Merges are never refused, so only the record that a write leaves at its origin has a bound.
void SiblingLedger::stored(const std::string& key, const replication::VersionSet& set,
                           const StorageId& own, const Limits& limits) {
  if (!is_judged(key)) return;
  for (const Sibling* minted : note(keys_[key], set)) {
    if (minted->dot.actor.storage != own || is_logged(set, *minted)) continue;
    const auto alike =
        static_cast<std::size_t>(std::ranges::count_if(set.siblings(), [&](const Sibling& one) {
          return are_alike(one, *minted) && !is_logged(set, one);
        }));
    const std::size_t earlier = alike - std::min(alike, kMaxOverlappingWrites);
    if (earlier <= limits.siblings && earlier * minted->value.size() <= limits.bytes) continue;
    fail_once(history_, "bounds", key,
              "a write leaves " + std::to_string(alike) +
                  (minted->tombstone ? " deletes" : " equal puts") + " in its record");
  }
}

void SiblingLedger::hinted(const std::string& key, const replication::VersionSet& set) {
  if (!is_judged(key)) return;
  note(keys_[key], set);
  keys_[key].hinted.merge(values_of(set));
}

void SiblingLedger::left_unchanged(const std::string& key, const replication::VersionSet& set,
                                   const Limits& limits, Instant now) {
  if (is_judged(key)) keys_[key].unchanged.push_back({now, limits, values_of(set)});
}

void SiblingLedger::left_hint_unchanged(const std::string& key, const Limits& limits, Instant now) {
  if (is_judged(key)) keys_[key].unchanged.push_back({now, limits, keys_[key].hinted});
}

bool SiblingLedger::would_exceed(const Unchanged& record, const WriteRecord& write) {
  std::map<OpId, std::size_t> shown;
  if (!write.is_delete) shown[shown_as(write.op)] = write.value_bytes;
  for (const auto& [dot, value] : record.values) {
    if (!write.seen.covers(dot) && std::ranges::count(write.own_dots, dot) == 0)
      shown[value.shown_as] = value.bytes;
  }
  std::size_t bytes = 0;
  for (const auto& [op, size] : shown) bytes += size;
  return shown.size() > record.limits.siblings || bytes > record.limits.bytes;
}

void SiblingLedger::judge_reply(const WriteRecord& write, const client::WriteResult& result,
                                bool has_copies) {
  if (!result.error || result.error->code != ErrorCode::SiblingCap) return;
  const auto explains = [&write](const Unchanged& record) {
    return record.at >= write.begun && would_exceed(record, write);
  };
  const auto is_full_of_equals = [&write](const Unchanged& record) {
    const auto equals = static_cast<std::size_t>(std::ranges::count_if(
        record.values, [&](const auto& one) { return one.second.shown_as == shown_as(write.op); }));
    return record.at >= write.begun + kMinRetryDelay &&
           equals * write.value_bytes > record.limits.bytes;
  };
  const std::vector<Unchanged>& met = keys_[write.key].unchanged;
  if (!history_.is_lww(write.key) &&
      (std::ranges::any_of(met, explains) ||
       history_.excuses.use_if("unabsorbed_puts", std::ranges::any_of(met, is_full_of_equals)) ||
       history_.excuses.use_if("refused_by_copy", has_copies)))
    return;
  fail_once(
      history_, "refused", write.key,
      std::string(write.is_delete ? "a delete" : "a put") +
          " is refused, and no record that it met had too many values: " + result.error->message);
}

}  // namespace parley::sim
