// The start's part in the manifest: it opens all runs that are entered, and deletes the others.
// Both throw SqliteError, which is corrupt() if the files do not fit the manifest.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "base/log.h"
#include "storage/manifest/range_state.h"
#include "storage/old_table/old_table.h"

namespace parley::storage {

struct OpenedRanges {
  std::vector<RangeSnapshot> snapshots;
  std::vector<SlotChanges> slot_sums;  // of each range, as its runs have them
  std::uint64_t next_run_id = 1;
};

// Sorts them by slot, adds up those of one slot, and drops the sums that are 0.
void add_up(std::vector<SlotDigest>& terms);

// `old_table` may be nullptr.
OpenedRanges open_ranges(const Connection& connection, RunFiles& files, OldTable* old_table);

// An *orphan* is a run that is not entered, as a crash leaves it of a flush or compaction. If one
// has later commits than the database's `commits`, the database is an old copy, and the run may be
// all that is left of those writes. Then nothing is deleted. Otherwise the key files of no entered
// run go too.
void delete_orphans(OpenedRanges& ranges, RunFiles& files, std::uint64_t commits,
                    const Logger& log);

}  // namespace parley::storage
