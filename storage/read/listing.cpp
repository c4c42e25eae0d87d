#include "storage/read/listing.h"

#include <algorithm>
#include <utility>

#include "storage/old_table/old_table.h"
#include "storage/run/run_cursor.h"

namespace parley::storage {
namespace {

class ListedVersions final : public EntrySource {
 public:
  explicit ListedVersions(std::vector<Version> versions) : versions_(std::move(versions)) {}

  const RunEntry* next() override {
    if (next_ == versions_.size()) return nullptr;
    const Version& version = versions_[next_++];
    value_ = version.value();
    entry_ = {version.key(), version.condition(), version.digest(),
              static_cast<std::uint32_t>(value_.size())};
    return &entry_;
  }
  std::optional<ByteView> value(Detail /*detail*/) override { return value_; }

 private:
  const std::vector<Version> versions_;
  std::size_t next_ = 0;
  RunEntry entry_;
  ByteView value_;
};

// One range after the other. A range is not read before its turn.
class ListedRanges final : public EntrySource {
 public:
  ListedRanges(std::vector<RangeSnapshot> snapshots, KeyInterval interval)
      : snapshots_(std::move(snapshots)), interval_(std::move(interval)) {}

  const RunEntry* next() override {
    for (;;) {
      if (const RunEntry* entry = cursor_ ? cursor_->next() : nullptr) return entry;
      if (next_ == snapshots_.size()) return nullptr;
      const RangeState& range = *snapshots_[next_++];
      cursor_ = merge_runs(range.runs, interval_,
                           range.old_table ? range.old_table->cursor(interval_) : nullptr);
    }
  }
  std::optional<ByteView> value(Detail detail) override { return cursor_->value(detail); }

 private:
  const std::vector<RangeSnapshot> snapshots_;
  const KeyInterval interval_;
  std::size_t next_ = 0;
  SourcePtr cursor_;
};

// It reads no value, and so does not notice one that has rotted.
class KeyListing final : public Listing {
 public:
  KeyListing(const ReadSources& sources, KeyInterval interval, std::size_t limit,
             Completion<std::vector<ListedKey>> done)
      : Listing(sources, std::move(interval)), limit_(limit), done_(std::move(done)) {}

 private:
  std::size_t wanted() const override { return limit_ - keys_.size(); }
  bool take(const RunEntry& entry, EntrySource& /*source*/, const Reserve& /*reserve*/) override {
    keys_.push_back({Bytes(entry.key.key), entry.digest});
    bytes_ += entry.key.key.size();
    return true;
  }
  std::size_t result_bytes() const override { return bytes_; }
  void give(const Status& status) override {
    status ? done_(std::move(keys_)) : done_(status.error());
  }

  const std::size_t limit_;
  const Completion<std::vector<ListedKey>> done_;
  std::vector<ListedKey> keys_;
  std::size_t bytes_ = 0;
};

class RecordListing final : public Listing {
 public:
  RecordListing(const ReadSources& sources, KeyInterval interval, std::size_t limit,
                std::size_t bytes_limit, DetailOf detail,
                Completion<std::vector<ListedRecord>> done)
      : Listing(sources, std::move(interval)),
        limit_(limit),
        bytes_limit_(bytes_limit),
        detail_(std::move(detail)),
        done_(std::move(done)) {}

 private:
  std::size_t wanted() const override { return limit_ - records_.size(); }
  bool may_end_early() const override { return !records_.empty(); }
  bool fits(std::size_t bytes) const { return records_.empty() || bytes_ + bytes <= bytes_limit_; }

  bool take(const RunEntry& entry, EntrySource& source, const Reserve& reserve) override {
    ListedRecord record{entry.key.copy(), {Condition::Damaged, {}, 0}};
    const Detail detail = detail_ ? detail_(record.key) : Detail::Value;
    if (detail == Detail::Value) {
      if (!fits(entry.value_bytes)) return false;
      if (entry.value_bytes > bytes_limit_) reserve(entry.value_bytes);
    }
    // A value that is not needed is neither unpacked nor checked.
    std::optional<ByteView> value;
    if (entry.condition == Condition::Sound)
      value = detail == Detail::Digest ? ByteView() : source.value(detail);
    if (!value) {
      damaged_.emplace_back(record.key, entry.digest);
    } else if (fits(value->size())) {
      record.found = {Condition::Sound, Bytes(*value), entry.digest};
      bytes_ += value->size();
    } else {
      return false;
    }
    records_.push_back(std::move(record));
    return true;
  }
  std::size_t result_bytes() const override { return bytes_; }
  void give(const Status& status) override {
    if (!status) return done_(status.error());
    for (const auto& [key, digest] : damaged_) sources_.damage_met(key, digest);
    done_(std::move(records_));
  }

  const std::size_t limit_, bytes_limit_;
  const DetailOf detail_;
  const Completion<std::vector<ListedRecord>> done_;
  std::vector<ListedRecord> records_;
  std::vector<std::pair<RecordKey, std::uint64_t>> damaged_;
  std::size_t bytes_ = 0;
};

}  // namespace

RangeSnapshot ReadSources::snapshot_with(RangeNumber range, KeyspaceNumber keyspace) const {
  const RangeSnapshot& snapshot = manifest.snapshot(range);
  const auto has_it = [keyspace](const RunPtr& run) { return run->has_keyspace(keyspace); };
  return snapshot->old_table || std::ranges::any_of(snapshot->runs, has_it) ? snapshot : nullptr;
}

bool Listing::prepare() {
  walked_to_.reset();
  if (end_of(rest_) <= rest_.after) return false;
  const std::size_t max_records = wanted();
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
  SourcePtr source = std::make_unique<ListedVersions>(std::exchange(versions_, {}));
  if (!snapshots_.empty()) {
    std::vector<SourcePtr> both;
    both.push_back(std::move(source));
    both.push_back(std::make_unique<ListedRanges>(
        std::exchange(snapshots_, {}),
        KeyInterval{rest_.after, walked_to_ ? walked_to_ : rest_.last}));
    source = merge_sources(std::move(both));
  }
  std::size_t entries = 0, taken = 0;
  while (wanted() > 0) {
    const RunEntry* entry = source->next();
    if (entry == nullptr) break;
    if (entry->condition != Condition::Missing) {
      if (!take(*entry, *source, reserve)) return true;
      ++taken;
    }
    if (++entries < kMaxStepEntries) continue;
    walked_to_ = entry->key.copy();
    break;
  }
  if (wanted() == 0 || !walked_to_) return true;
  rest_.after = std::move(*walked_to_);
  return taken < ReadSources::kMaxWalked / 2 && may_end_early();
}

void Listing::answer(const Status& status) {
  snapshots_.clear();
  give(status);
}

std::unique_ptr<PooledRead> make_key_listing(const ReadSources& sources, KeyInterval interval,
                                             std::size_t limit,
                                             Completion<std::vector<ListedKey>> done) {
  return std::make_unique<KeyListing>(sources, std::move(interval), limit, std::move(done));
}

std::unique_ptr<PooledRead> make_record_listing(const ReadSources& sources, KeyInterval interval,
                                                std::size_t limit, std::size_t bytes_limit,
                                                DetailOf detail,
                                                Completion<std::vector<ListedRecord>> done) {
  return std::make_unique<RecordListing>(sources, std::move(interval), limit, bytes_limit,
                                         std::move(detail), std::move(done));
}

}  // namespace parley::storage
