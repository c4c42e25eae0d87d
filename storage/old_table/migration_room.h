// Whether the disk has room to drain the next range of the old table. Pure.
//
// A migration that cannot end would only take the room that writes need. So a range is drained only
// if its run fits, and also all by which the other ranges will grow. As a rule that is nothing. But
// a file that cannot shrink gives nothing back before the end, and then it is a second copy.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/units.h"
#include "storage/disk/disk_budget.h"

namespace parley::storage {

struct RecordTotals {
  std::int64_t records = 0;
  std::int64_t bytes = 0;  // of keys and values

  // Their run is hardly ever larger, even if nothing can be compressed.
  std::int64_t max_run_bytes() const {
    constexpr std::int64_t kEntryBytes = 32, kFixedBytes = 12_KiB;
    if (records <= 0) return 0;
    return (std::max<std::int64_t>(bytes, 0) + kEntryBytes * records) / 3 * 4 + kFixedBytes;
  }
};

// All numbers are bytes.
struct MigrationRoom {
  bool can_shrink = true;
  std::int64_t next = 0, others = 0;  // max_run_bytes() of the ranges that are left
  std::int64_t freed = 0;             // by draining the others, of their runs and of parley.db
  // Of the ranges that were drained since the start: max_run_bytes(), and what their runs took.
  std::int64_t estimated = 0, written = 0;

  std::int64_t growth() const {
    if (estimated == 0 && can_shrink) return 0;
    const double share =
        estimated == 0 ? 1 : static_cast<double>(written) / static_cast<double>(estimated);
    const auto runs = static_cast<std::int64_t>(static_cast<double>(others) * share);
    return std::max<std::int64_t>(0, runs - freed);
  }

  // What the disk has beyond the need; negative: so much is lacking. Half of the reserve may be
  // borrowed for one range, and also if writes are refused anyway, since only a drain frees the
  // room of deleted records.
  std::int64_t surplus(const DiskBudget& disk) const {
    const bool may_borrow = growth() == 0 || disk.room() == 0;
    return disk.free_for_runs() - disk.owed() - disk.reserve / (may_borrow ? 2 : 1) - next -
           growth();
  }
};

}  // namespace parley::storage
