// A file in `runs/` that the manifest does not name is an *orphan* if it is provably this store's
// replaced or unfinished output, and *stray* otherwise. Only orphans are deleted
// (docs/internals/storage.md#what-is-deleted). Calls throw SqliteError.
#pragma once

#include <functional>
#include <map>
#include <span>
#include <vector>

#include "storage/manifest/range_state.h"
#include "storage/run/run_cursor.h"

namespace parley::storage {

// This named value is written in each commit that takes runs out of the manifest.
//
//   first new id u64, then for each run: id u64, checksum u64, that of its key file u64
struct ReplacedRuns {
  static constexpr const char* kName = "replaced_runs";
  struct Checksums {
    std::uint64_t run = 0, key_file = 0;
  };

  // Lower ids are from before the last salvage, which may have given up their files.
  std::uint64_t first_new_id = 0;
  std::map<std::uint64_t, Checksums> by_id = {};  // those whose files may still be there

  void add(const RunInfo& run) { by_id[run.name.id] = {run.checksum, run.key_file_checksum}; }
  void save(const Connection& connection) const;
  static ReplacedRuns decode(ByteView bytes);
};

// What a store has in one range.
struct RangeContents {
  std::span<const RunPtr> runs = {};
  std::vector<std::uint64_t> journal = {};  // the digests of its entries
  std::function<SourcePtr()> base = {};     // as in salvage/file_reader.h; empty: there is none
};

// `names` are files of that range that are not entered, in order.
std::vector<RunName> find_orphans(RunFiles& files, std::span<const RunName> names,
                                  const ReplacedRuns& replaced, RangeContents contents);

}  // namespace parley::storage
