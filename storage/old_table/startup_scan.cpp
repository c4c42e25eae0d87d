#include "storage/old_table/startup_scan.h"

#include <algorithm>

#include "storage/old_table/old_table.h"

namespace parley::storage {
namespace {

// Adds up what passes through, also the entries that newer runs hide.
class MeasuredSource final : public EntrySource {
 public:
  MeasuredSource(SourcePtr source, RecordTotals& totals)
      : source_(std::move(source)), totals_(totals) {}

  const RunEntry* next() override {
    const RunEntry* entry = source_->next();
    if (entry == nullptr) return nullptr;
    ++totals_.records;
    totals_.bytes += static_cast<std::int64_t>(entry->key.key.size() + entry->value_bytes);
    return entry;
  }
  std::optional<ByteView> value(Detail detail) override { return source_->value(detail); }

 private:
  const SourcePtr source_;
  RecordTotals& totals_;
};

}  // namespace

void StartupScan::add(RangeSnapshot snapshot, const UnflushedRange& unflushed) {
  Range& range = ranges_.emplace_back(Range{std::move(snapshot), {}});
  auto& keyspaces = findings_.keyspaces;
  unflushed.for_each([&](const UnflushedRecord& record) {
    const KeyView key = record.version.key();
    if (is_hint_keyspace(key.keyspace)) return;
    range.unflushed.emplace_back(key.copy(), record.version.digest());
    keyspaces.insert(key.keyspace);
    if (record.version.condition() != Condition::Damaged) return;
    findings_.damaged_slots.emplace(key.keyspace, slot_of(key.token));
  });
  for (const RunPtr& run : range.snapshot->runs) {
    for (const auto& keyspace : run->head().keyspaces) keyspaces.insert(keyspace.first);
  }
  for (const Section& section : range.snapshot->old_table->table().sections()) {
    keyspaces.insert(section.keyspace);
  }
  std::erase_if(keyspaces, is_hint_keyspace);
}

void StartupScan::step(std::size_t entries) {
  const std::uint64_t end = findings_.entries + entries;
  while (!ranges_.empty() && findings_.entries < end) {
    if (cursor_ == nullptr) begin_range();
    const RunEntry* entry = cursor_->next();
    entry == nullptr ? end_range() : count(*entry);
  }
}

void StartupScan::begin_range() {
  auto& [snapshot, unflushed] = ranges_.front();
  std::ranges::sort(unflushed);
  for (const auto& [key, digest] : unflushed) {
    sums_[{key.keyspace, slot_of(key.token)}] += slot_term(key.token, key.key, digest);
  }
  cursor_ = merge_runs(snapshot->runs,
                       std::make_unique<MeasuredSource>(snapshot->old_table->cursor(0, false),
                                                        findings_.old_rows[snapshot->range]));
}

void StartupScan::count(const RunEntry& entry) {
  ++findings_.entries;
  const KeyView& key = entry.key;
  if (is_hint_keyspace(key.keyspace)) return;
  const auto its_key = [](const auto& record) { return KeyView(record.first); };
  if (std::ranges::binary_search(ranges_.front().unflushed, key, {}, its_key)) return;
  const std::pair slot{key.keyspace, slot_of(key.token)};
  sums_[slot] += slot_term(key.token, key.key, entry.digest);
  if (entry.condition == Condition::Damaged) findings_.damaged_slots.insert(slot);
}

void StartupScan::end_range() {
  for (const auto& [slot, sum] : std::exchange(sums_, {})) {
    if (sum != 0) findings_.sums[slot.first].push_back({slot.second, sum});
  }
  cursor_.reset();
  ranges_.pop_front();
}

}  // namespace parley::storage
