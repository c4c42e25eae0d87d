// Cursors: the entries of a run, or of several, in the order of their keys. They show erasures and
// damage marks, read nothing before the first next(), and own their runs.
#pragma once

#include "storage/run/run.h"

namespace parley::storage {

using SourcePtr = std::unique_ptr<EntrySource>;

// It reads no block outside the interval but those in which it begins and ends, and reads ahead in
// proportion to what it has given. Whenever it enters a segment, the kernel reads further ahead.
SourcePtr run_cursor(RunPtr run, const KeyInterval& interval);
SourcePtr run_cursor(RunPtr run);  // all keyspaces

// As merging_source.h says. The sources are in order from new to old.
SourcePtr merge_sources(std::vector<SourcePtr> sources);
// The same of runs.
SourcePtr merge_runs(std::span<const RunPtr> runs, const KeyInterval& interval);
SourcePtr merge_runs(std::span<const RunPtr> runs);

}  // namespace parley::storage
