// A listing goes through the records of an interval in order: those of the memtable, laid over
// those of the runs.
//
// Each step takes some versions from the memtable, and in the same turn the snapshots of their
// ranges. Neither changes afterwards, so the step shows its keys as of that moment, whatever is
// flushed, evicted or compacted while a thread merges them.
#pragma once

#include "storage/manifest/manifest.h"
#include "storage/memtable/memtable.h"
#include "storage/read/record_page.h"

namespace parley::storage {

struct ReadSources {
  using DamageMet = RecordPage::DamageMet;
  using CountSeeks = std::function<void(std::span<const RunName>)>;  // as in Compactor
  // So many records of the memtable are looked at in one turn of the loop.
  static constexpr std::size_t kMaxWalked = 2048;

  // As Memtable::walk(), for one turn. `see` says whether it wants more after this record. Gives
  // the bound that was reached; nullopt: the end of the interval.
  template <typename See>
  std::optional<RecordKey> walk(const KeyInterval& interval, const See& see) const {
    const KeyView end = end_of(interval);
    std::optional<RecordKey> reached;
    std::size_t walked = 0;
    const auto see_inside = [&](const Version& version, const std::optional<Stored>& in_runs) {
      if (version.key() > end) return false;
      if (!see(version, in_runs) || ++walked == kMaxWalked) reached = version.key().copy();
      return !reached;
    };
    const auto stop =
        memtable.walk(interval.after, last_token(interval), see_inside, 4 * kMaxWalked);
    return stop ? RecordKey{interval.after.keyspace, *stop, {}} : reached;
  }
  // The last one that a key in the interval can have.
  static Token last_token(const KeyInterval& interval) {
    if (!interval.last) return UINT64_MAX;
    const RecordKey& last = *interval.last;
    return last.token - (last.key.empty() && last.token > interval.after.token ? 1 : 0);
  }
  // The snapshot of a range; nullptr: it has nothing of the keyspace.
  RangeSnapshot snapshot_with(RangeNumber range, KeyspaceNumber keyspace) const;
  // A page has read the runs at these positions of the snapshot.
  void report_seeks(const RangeSnapshot& snapshot, std::vector<std::size_t> opened) const;

  const Manifest& manifest;
  const Memtable& memtable;
  DamageMet damage_met;
  CountSeeks count_seeks;
};

// As Store::scan, forward, for any interval.
class Listing final : public PooledRead {
 public:
  static constexpr std::size_t kMaxStepEntries = 8192;  // erasures included

  Listing(const ReadSources& sources, KeyInterval interval, RecordPage page)
      : sources_(sources), rest_(std::move(interval)), page_(std::move(page)) {}
  bool prepare() override;
  bool step(const Reserve& reserve) override;
  std::size_t result_bytes() const override { return page_.bytes(); }
  void answer(const Status& status) override;

 private:
  const ReadSources& sources_;
  KeyInterval rest_;
  RecordPage page_;
  // Of the next step.
  std::optional<RecordKey> walked_to_;
  std::vector<Version> versions_;
  std::vector<RangeSnapshot> snapshots_;
};

}  // namespace parley::storage
