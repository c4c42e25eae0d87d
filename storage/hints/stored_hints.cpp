#include "storage/hints/stored_hints.h"

#include <algorithm>

#include "storage/hints/hint_record.h"
#include "storage/run/run_cursor.h"
#include "storage/run/run_merge.h"

namespace parley::storage {
namespace {

void add_hint(HintSums& sums, const KeyView& key, const HintShare& share) {
  const auto hint = hint_key_of(key);
  if (!hint) return;
  HintSum& sum = sums[hint->target];
  sum.totals += {1, share.sole, share.bytes, share.created};
  sum.keyspaces.insert(hint->record.keyspace);
}

bool has_hint_sums(const RangeState& range) {
  std::uint64_t missing = 0;
  for (const RunPtr& run : range.runs) {
    for (const auto& [keyspace, counts] : run->head().keyspaces) {
      if (is_hint_keyspace(keyspace)) missing += static_cast<std::uint64_t>(counts.records);
    }
  }
  for (const auto& [target, sum] : range.hints) missing -= sum.totals.hints;
  return missing == 0;
}

// Only a target with both kinds of hints needs a read. nullopt: it has rotted.
std::optional<bool> is_stored_as_sole(const RangeState& range, const KeyView& key,
                                      const HintTotals& totals) {
  if (totals.sole_hints == 0 || totals.sole_hints == totals.hints) return totals.sole_hints > 0;
  const RunLookup stored = get_newest(range.runs, key, Wait::Yes, Detail::Summary);
  if (stored.found.condition != Condition::Sound) return std::nullopt;
  return hint_share_of(stored.found.value, stored.value_bytes, {}).sole;
}

// This and the next give the totals of the flushed hints that nothing has replaced.
std::optional<HintSums> subtract_replaced_hints(const RangeState& range, UnflushedHints unflushed) {
  if (!can_sum_hints(range, unflushed) || !has_hint_sums(range)) return std::nullopt;
  HintSums sums = range.hints;
  for (const UnflushedRecord* record : unflushed) {
    if (record->replaced.digest == 0) continue;
    const auto hint = hint_key_of(record->version.key());
    const auto sum = hint ? sums.find(hint->target) : sums.end();
    if (sum == sums.end()) return std::nullopt;
    HintTotals& totals = sum->second.totals;
    const auto is_sole = is_stored_as_sole(range, record->version.key(), totals);
    if (!is_sole) return std::nullopt;
    if (*is_sole) --totals.sole_hints;
    totals.bytes -= std::min<std::uint64_t>(totals.bytes, record->replaced.bytes - kHintHeadBytes);
    if (--totals.hints == 0) sums.erase(sum);
  }
  return sums;
}

HintSums read_flushed_hints(const RangeState& range, UnflushedHints unflushed, WallTime now) {
  std::vector<SourcePtr> sources;
  for (const RunPtr& run : range.runs) {
    for (const auto& [keyspace, counts] : run->head().keyspaces) {
      if (!is_hint_keyspace(keyspace)) continue;
      sources.push_back(run_cursor(run, KeyInterval::of_tokens(keyspace, 0, UINT64_MAX)));
    }
  }
  const SourcePtr hints = merge_sources(std::move(sources));
  const auto key_of = [](const UnflushedRecord* record) { return record->version.key(); };
  HintSums sums;
  while (const RunEntry* entry = hints->next()) {
    if (entry->condition == Condition::Missing) continue;
    if (std::ranges::binary_search(unflushed, entry->key, std::less(), key_of)) continue;
    const Found head = hints->found(*entry, Detail::Summary);
    HintShare share = hint_share_of(head.value, entry->value_bytes, now);
    // A rotten one keeps its size until it is marked.
    if (entry->value_bytes > kHintHeadBytes) share.bytes = entry->value_bytes - kHintHeadBytes;
    add_hint(sums, entry->key, share);
  }
  return sums;
}

}  // namespace

bool can_sum_hints(const RangeState& range, UnflushedHints unflushed) {
  const auto has_damaged_hints = [](const RunPtr& run) {
    const auto& slots = run->head().damaged_slots;
    return !slots.empty() && is_hint_keyspace(slots.rbegin()->first);
  };
  const auto is_damaged = [](const UnflushedRecord* record) {
    return record->version.condition() == Condition::Damaged;
  };
  return std::ranges::none_of(range.runs, has_damaged_hints) &&
         std::ranges::none_of(unflushed, is_damaged);
}

HintSums sum_hints(const RangeState& range, UnflushedHints unflushed, WallTime now) {
  auto sums = subtract_replaced_hints(range, unflushed);
  if (!sums) sums = read_flushed_hints(range, unflushed, now);
  for (const UnflushedRecord* record : unflushed) {
    const Version& one = record->version;
    if (one.condition() == Condition::Missing) continue;
    add_hint(*sums, one.key(), hint_share_of(one.value(), one.value().size(), now));
  }
  return std::move(*sums);
}

}  // namespace parley::storage
