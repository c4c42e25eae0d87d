// Which runs are merged next. Pure.
//
// A compaction takes the newest runs of one range, down to some run. Its reason is one of these:
//
// - *Garbage.* All runs are merged once about half of what they hold is replaced or erased. An idle
//   store accepts garbage of a quarter of the live data, and no store more than its disk has room.
// - *Rot* in a run. This takes all runs too.
// - *Tier.* A run is merged with all newer ones once these are about seven times as large. So a
//   record is written once more for each factor of eight between a flush and its range.
// - *Seeks.* A run is merged with all newer ones once pages of partitions have read as much in vain
//   as the merge will, because their rows lie in several of these runs.
// - A *request* (full_compaction.h) takes all runs, of one range at a time.
//
// The thresholds differ from range to range, since ranges grow alike and would all be due at once.
// One thread is kept for compactions that are much smaller than the largest one under way.
//
// If one range has a large share of the data, its copy and the ballast weigh as much as garbage.
// Then garbage is also merged whenever all files together come near three times the live data, or
// twice in an idle store. Large merges then take turns, and slow the overwrites that outrun them.
#pragma once

#include <span>

#include "storage/compaction/range_shape.h"
#include "storage/disk/disk_budget.h"
#include "storage/run/range.h"

namespace parley::storage {

struct Compaction {
  // Later ones come first.
  enum class Reason : std::uint8_t { Request, Seeks, Tier, Rot, Garbage };

  RangeNumber range = 0;
  Reason reason = Reason::Tier;
  std::size_t runs = 0;
  std::uint64_t read_bytes = 0, needed_bytes = 0;  // of files; the latter for the new one
  // While it runs:
  std::size_t newer_runs = 0;
  std::uint64_t written_bytes = 0;
};

struct CompactionChoice {
  std::optional<Compaction> next;
  // The smallest one that is due and does not fit on the disk.
  std::optional<Compaction> lacks_room;
  // The room for a merge of garbage that waits only for other compactions.
  std::uint64_t waiting_bytes = 0;
  double debt = 0;  // as in write_rate.h
};

// Twice that of a range among equals.
inline bool is_large_share(std::uint64_t part, std::uint64_t whole) {
  return part > whole / kRanges * 2;
}

struct BallastSize {
  // Deletes leave room for a compaction of this size.
  static std::uint64_t needless_up_to(std::uint64_t reserve) { return reserve / 16; }

  std::uint64_t bytes = 0;
  bool is_capped = false;  // it may rise although nothing is written
};

struct CompactionPolicy {
  static constexpr std::uint64_t kMinGarbage = 32_KiB;  // that a store with room cares about
  static constexpr std::uint64_t kMinSeeks = 256;       // that outweigh a new file and its commit
  static constexpr std::uint64_t kSeekBytes = 4_KiB;

  std::span<const RangeShape> ranges;
  std::span<const Compaction> running;
  DiskBudget disk;
  std::size_t threads = 2;
  std::size_t merged_runs = 0;  // as in RunSizes
  bool is_idle = false;
  std::uint64_t max_file_bytes = UINT64_MAX;
  std::uint64_t discarded_bytes = 0;  // of replaced files that are about to be deleted
  std::uint64_t journal_bytes = 0;    // at most

  CompactionChoice choose() const;
  CompactionRoom room_to_keep(std::uint64_t waiting_bytes) const;
  // `max_flush`: the most that one range has in the memtable.
  BallastSize ballast(std::uint64_t max_flush) const;
};

}  // namespace parley::storage
