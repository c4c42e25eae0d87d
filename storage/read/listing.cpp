#include "storage/read/listing.h"

#include <algorithm>
#include <utility>

#include "storage/read/listed_versions.h"
#include "storage/run/run_cursor.h"

namespace parley::storage {
namespace {

// One range after the other. A range is not read before its turn.
class ListedRanges final : public EntrySource {
 public:
  ListedRanges(std::vector<RangeSnapshot> snapshots, KeyInterval interval)
      : snapshots_(std::move(snapshots)), interval_(std::move(interval)) {}

  const RunEntry* next() override {
    for (;;) {
      if (const RunEntry* entry = cursor_ ? cursor_->next() : nullptr) return entry;
      if (next_ == snapshots_.size()) return nullptr;
      cursor_ = merge_runs(snapshots_[next_++]->runs, interval_);
    }
  }
  std::optional<ByteView> value(Detail detail) override { return cursor_->value(detail); }

 private:
  const std::vector<RangeSnapshot> snapshots_;
  const KeyInterval interval_;
  std::size_t next_ = 0;
  SourcePtr cursor_;
};

}  // namespace

RangeSnapshot ReadSources::snapshot_with(RangeNumber range, KeyspaceNumber keyspace) const {
  const RangeSnapshot& snapshot = manifest.snapshot(range);
  const auto has_it = [keyspace](const RunPtr& run) { return run->has_keyspace(keyspace); };
  return std::ranges::any_of(snapshot->runs, has_it) ? snapshot : nullptr;
}

// A page may read a second run for free, or each flush would lead to a merge of its whole range.
void ReadSources::report_seeks(const RangeSnapshot& snapshot,
                               std::vector<std::size_t> opened) const {
  if (opened.size() <= 2) return;
  std::ranges::sort(opened);
  std::vector<RunName> names;
  names.reserve(opened.size());
  for (const std::size_t run : opened) names.push_back(snapshot->runs[run]->info().name);
  count_seeks(names);
}

bool Listing::prepare() {
  walked_to_.reset();
  if (end_of(rest_) <= rest_.after) return false;
  const std::size_t max_records = page_.wanted();
  std::size_t records = 0;
  walked_to_ = sources_.walk(rest_, [&](const Version& version, const auto& /*in_runs*/) {
    versions_.push_back(version);
    return version.condition() == Condition::Missing || ++records < max_records;
  });
  const Token last = walked_to_ ? walked_to_->token : ReadSources::last_token(rest_);
  for (RangeNumber range = range_of(rest_.after.token); range <= range_of(last); ++range) {
    RangeSnapshot snapshot = sources_.snapshot_with(range, rest_.after.keyspace);
    if (snapshot != nullptr) snapshots_.push_back(std::move(snapshot));
  }
  return !snapshots_.empty();
}

bool Listing::step(const Reserve& reserve) {
  const std::vector<Version> versions = std::exchange(versions_, {});
  SourcePtr source = std::make_unique<ListedVersions>(versions);
  if (!snapshots_.empty()) {
    std::vector<SourcePtr> both;
    both.push_back(std::move(source));
    both.push_back(std::make_unique<ListedRanges>(
        std::exchange(snapshots_, {}),
        KeyInterval{rest_.after, walked_to_ ? walked_to_ : rest_.last}));
    source = merge_sources(std::move(both));
  }
  std::size_t entries = 0, taken = 0;
  while (page_.wanted() > 0) {
    const RunEntry* entry = source->next();
    if (entry == nullptr) break;
    if (entry->condition != Condition::Missing) {
      if (!page_.take(*entry, *source, reserve)) return true;
      ++taken;
    }
    if (++entries < kMaxStepEntries) continue;
    walked_to_ = entry->key.copy();
    break;
  }
  if (page_.wanted() == 0 || !walked_to_) return true;
  rest_.after = std::move(*walked_to_);
  return taken < ReadSources::kMaxWalked / 2 && page_.may_be_short();
}

void Listing::answer(const Status& status) {
  snapshots_.clear();
  page_.answer(status, sources_.damage_met);
}

}  // namespace parley::storage
