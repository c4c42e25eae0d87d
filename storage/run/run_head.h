// The head of a run: all that a start reads of it (docs/internals/formats.md#runs). Pure.
#pragma once

#include <map>
#include <vector>

#include "storage/run/entry.h"
#include "storage/run/run_files.h"

namespace parley::storage {

// What the manifest keeps of a run.
struct RunInfo {
  RunName name;
  std::uint64_t file_bytes = 0;         // with those of its key file
  std::uint64_t checksum = 0;           // of the head, which depends on all that the run holds
  std::uint64_t key_file_checksum = 0;  // 0: it has none
  bool operator==(const RunInfo&) const = default;
};

// A run's place among those of its range. It stands at both ends of the file, for the salvage.
struct RunLabel {
  std::uint64_t first_commit = 0, last_commit = 0;
  bool is_oldest = false;  // nothing lies under it
  bool operator==(const RunLabel&) const = default;
};

// How a run changes the sums of slots, in their order. Hints count in none.
using SlotChanges = std::map<KeyspaceNumber, std::vector<SlotDigest>>;

// From this row on, rows lie in consecutive pages.
struct RowExtent {
  std::uint64_t row = 0, page = 0;
};

struct RunSegment {
  Bytes separator;  // as in segment_index.h
  std::uint64_t index_at = 0, sums_at = 0;
  IntervalSum before;  // the change by all earlier segments
};

// A list of (time, block) in the order of the times. Each group of blocks has one such
// list for each kind.
struct DueChunk {
  std::uint32_t group = 0, kind = 0;  // the latter as in kDueKinds
  std::int64_t first = 0, last = 0;
  std::uint64_t at = 0;  // of its directory
};

struct RunHead {
  struct Keyspace {
    std::uint64_t entries = 0;
    std::int64_t records = 0;  // the change of the number of sound ones
  };

  RunLabel label;
  std::uint64_t entries = 0, erasures = 0, blocks = 0;
  // Bytes of keys and values: those of all entries, and the change of those of sound records.
  std::uint64_t entry_bytes = 0;
  std::int64_t live_bytes = 0;
  std::map<KeyspaceNumber, Keyspace> keyspaces;
  // With damage marks, or with values that had rotted when they were merged.
  std::set<std::pair<KeyspaceNumber, Slot>> damaged_slots;
  std::uint64_t key_file_bytes = 0, key_file_checksum = 0;  // 0: it has none

  std::uint64_t contents = 0;      // the sum of the checksums of all other chunks
  std::vector<RowExtent> extents;  // an open run has them in its stream
  std::vector<RunSegment> segments;
  std::vector<DueChunk> due;

  RunInfo info(const RunName& name, std::uint64_t file_bytes, std::uint64_t checksum) const {
    return {name, file_bytes + key_file_bytes, checksum, key_file_checksum};
  }
};

Bytes encode_label(const RunLabel& label);
RunLabel decode_label(ByteView bytes);
Bytes encode_head(const RunHead& head, const SlotChanges& slots);
// `slots` may be nullptr.
std::optional<RunHead> decode_head(ByteView bytes, SlotChanges* slots);

}  // namespace parley::storage
