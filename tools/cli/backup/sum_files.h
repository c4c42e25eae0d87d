// The files with the intervals of a part's divided slots. Each slot has a line, which the manifest
// points to, so that only those of changed slots are read and written. The files are merged like
// patches. They only save work: a slot whose line is lost is read whole when it changes.
#pragma once

#include "tools/cli/backup/intervals.h"
#include "tools/cli/backup/part_file.h"

namespace parley::cli::backup {

// The intervals of all slots, as compared with their sums `now`. A current slot is one interval.
Intervals load_intervals(const PartPaths& paths, const Part& part,
                         std::span<const client::SlotSum> now);
// `lines` are those of slots that `part.divided` lacks. Errors Internal.
Status save_intervals(const PartPaths& paths, std::map<std::uint32_t, Bytes> lines, Part& part);

}  // namespace parley::cli::backup
