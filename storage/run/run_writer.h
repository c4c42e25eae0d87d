// RunWriter: writes a run from its first key to its last, with memory for one segment and the head.
// It blocks, and is used by one thread at a time. Calls throw as run_files.h says, after which it
// can only be destroyed. Unless it has finished, that deletes its files.
#pragma once

#include "storage/run/run.h"

namespace parley::storage {

class RunWriter {
 public:
  // Unless it `is_over_sound_runs`, an entry may hide a record although it replaces no digest.
  RunWriter(RunFiles& files, const RunName& name, const RunLabel& label,
            bool is_over_sound_runs = true);
  ~RunWriter();

  // Keys must rise. `entry.value_bytes` is ignored. A Sound entry without a value stands for one
  // that has rotted: it counts in the sums, and reads as damaged.
  void add(const RunEntry& entry, ByteView value);
  std::uint64_t bytes_written() const;
  // Syncs the file and its folder. nullptr: there was no entry, and there is no file.
  RunPtr finish();

 private:
  class Builder;
  std::unique_ptr<Builder> builder_;
};

}  // namespace parley::storage
