// The part of a flush that runs in the background: it sorts the frozen records of a range, and
// writes them into a run, in steps. It fails as a RunWriter does.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "storage/manifest/range_state.h"
#include "storage/memtable/unflushed_range.h"
#include "storage/run/run_writer.h"

namespace parley::storage {

// Only then does an erasure that replaces no digest replace nothing.
bool has_only_sound_runs(const RangeState& range);

struct Flushed {
  RunPtr run;  // nullptr: the records have changed nothing
  HintSums hints;
};

class FlushJob {
 public:
  // `records` are all that has changed since `under`, up to and with `commit`.
  FlushJob(RunFiles& files, const RunName& name, RangeSnapshot under, std::uint64_t commit,
           WallTime now, std::shared_ptr<const UnflushedRecords> records);

  // True: the run is durable.
  bool step(Flushed& out);

 private:
  // Most comparisons need no look at the record.
  struct Sorted {
    KeyspaceNumber keyspace;
    Token token;
    const UnflushedRecord* record;
  };
  void sort();
  HintSums sum_up_hints();

  RunFiles& files_;
  const RunName name_;
  const RunLabel label_;
  const bool is_over_sound_runs_;
  const std::shared_ptr<const UnflushedRecords> records_;
  const WallTime now_;
  RangeSnapshot under_;  // until the first step
  std::vector<Sorted> sorted_;
  std::size_t written_ = 0;
  std::optional<RunWriter> writer_;
};

}  // namespace parley::storage
