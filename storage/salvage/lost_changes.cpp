#include "storage/salvage/lost_changes.h"

#include <utility>

#include "storage/hints/hint_record.h"

namespace parley::storage {

LostChanges::LostChanges(RunFiles& files, const RunName& name, const RunRemains& remains) {
  SlotChanges changes;
  counts_ = Run::open(files, name, &changes)->head().keyspaces;
  for (const auto& [keyspace, slots] : changes) {
    for (const auto& [slot, sum] : slots) sums_[{keyspace, slot}] += sum;
  }
  const SourcePtr left = remains.cursor();
  while (const RunEntry* entry = left->next()) {
    const KeyView& key = entry->key;
    const IntervalSum change = sum_change(key, entry->replaced, entry->digest);
    RunHead::Keyspace& counts = counts_[key.keyspace];
    --counts.entries;
    counts.records -= static_cast<std::int64_t>(change.records);
    sums_[{key.keyspace, slot_of(key.token)}] -= change.sum;
  }
}

bool LostChanges::may_have_replaced(const KeyView& key) const {
  const auto counts = counts_.find(key.keyspace);
  if (counts == counts_.end() || std::cmp_equal(counts->second.entries, counts->second.records))
    return false;
  if (is_hint_keyspace(key.keyspace)) return true;  // the head has no sums of hints
  const auto sum = sums_.find({key.keyspace, slot_of(key.token)});
  return sum != sums_.end() && sum->second != 0;
}

}  // namespace parley::storage
