// The startup scan: the old table has no stored sums, and the runs above it may not know what they
// replace. So after each start, one pass reads the keys and digests of the ranges that need it. It
// reads snapshots, and so gives the sums as of the start, whatever is written meanwhile.
//
// Used by one thread at a time. Throws SqliteError.
#pragma once

#include <array>
#include <deque>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "storage/manifest/range_state.h"
#include "storage/memtable/unflushed_range.h"
#include "storage/old_table/migration_room.h"
#include "storage/run/run_cursor.h"

namespace parley::storage {

class StartupScan {
 public:
  struct Findings {
    std::map<KeyspaceNumber, std::vector<SlotDigest>> sums;  // as Store::take_slot_digests
    std::set<KeyspaceNumber> keyspaces;  // that may have records; known before the first step
    std::set<std::pair<KeyspaceNumber, Slot>> damaged_slots;
    std::array<RecordTotals, kRanges> old_rows{};
    std::uint64_t entries = 0;
  };

  // In the order of the ranges, before the first step and before any flush.
  void add(RangeSnapshot snapshot, const UnflushedRange& unflushed);
  void step(std::size_t entries);
  std::size_t ranges_left() const { return ranges_.size(); }
  Findings& findings() { return findings_; }
  const Findings& findings() const { return findings_; }

 private:
  struct Range {
    RangeSnapshot snapshot;
    std::vector<std::pair<RecordKey, std::uint64_t>> unflushed;  // with their digests
  };

  void begin_range();
  void count(const RunEntry& entry);
  void end_range();

  Findings findings_;
  std::deque<Range> ranges_;
  // Of the first one.
  SourcePtr cursor_;
  std::map<std::pair<KeyspaceNumber, Slot>, std::uint64_t> sums_;
};

}  // namespace parley::storage
