// RunMerge: writes what a source gives into a new run, in steps. It is used, and fails, as a
// RunWriter.
//
// If the new run is the oldest of its range, its entries replace nothing, and erasures are dropped.
// Any other run keeps at least one entry, since a gap between the labels stands for a lost run.
// A value that has rotted keeps its digest, because the sums in memory and in newer runs count it
// until a damage mark replaces it.
#pragma once

#include "storage/run/run_cursor.h"
#include "storage/run/run_writer.h"

namespace parley::storage {

struct RottenValue {
  RecordKey key;
  std::uint64_t digest = 0;
  std::uint32_t value_bytes = 0;
};

struct MergePlan {
  RunName name;
  RunLabel label;
  // Only runs without damaged slots lie under it, so an erasure that replaces nothing is dropped.
  bool is_over_sound_runs = false;
  // A rotten value becomes a damage mark at once. Only where nothing counts its digest.
  bool marks_rot = false;
};

class RunMerge {
 public:
  RunMerge(RunFiles& files, const MergePlan& plan, SourcePtr source);

  // Takes `run_sizes.step_entries` entries, or about 1 MiB. True: the run is finished and durable.
  bool step();
  const RunPtr& run() const { return run_; }  // then; nullptr: no entry was left
  std::uint64_t bytes_written() const { return writer_.bytes_written(); }
  // Met since the last call, up to a bound. The head names the slots of all.
  std::vector<RottenValue> take_rotten() { return std::exchange(rotten_, {}); }

 private:
  void add(RunEntry entry);

  const MergePlan plan_;
  const std::size_t step_entries_;
  SourcePtr source_;
  RunWriter writer_;
  bool is_empty_ = true;
  std::optional<RecordKey> first_dropped_;
  RunPtr run_;
  std::vector<RottenValue> rotten_;
};

}  // namespace parley::storage
