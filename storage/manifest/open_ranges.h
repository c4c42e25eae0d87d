// The start's part in the manifest: it opens all runs that are entered, and clears `runs/` of the
// others. Both throw SqliteError, which is corrupt() if the files do not fit the manifest.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "base/log.h"
#include "storage/manifest/orphans.h"
#include "storage/manifest/range_state.h"

namespace parley::storage {

struct OpenedRanges {
  std::vector<RangeSnapshot> snapshots;
  std::vector<SlotChanges> slot_sums;  // of each range, as its runs have them
  std::uint64_t next_run_id = 1;
  ReplacedRuns replaced;
};

// Sorts them by slot, adds up those of one slot, and drops the sums that are 0.
void add_up(std::vector<SlotDigest>& terms);

OpenedRanges open_ranges(const Connection& connection, RunFiles& files);

// Deletes the orphans, and sets the stray files aside. If a run has later commits than the
// database's `commits`, the database is an old copy. Then nothing is changed.
void sort_out_runs(const Connection& connection, OpenedRanges& ranges, RunFiles& files,
                   std::uint64_t commits, const Logger& log);

}  // namespace parley::storage
