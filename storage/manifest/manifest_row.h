// The table `manifest(range, digest, value)`, which has a row for each range. Its value is:
//
//   flush mark u64, next run id u64, state of the old table u8, and for each run from new to old:
//   id u64, bytes of its files u64, checksum u64, that of its key file u64,
//   due_from (expiry, purge, retry) 3 x u64
//   then, with totals of hints, 0 u64, and for each target: its id 16, hints u64, sole ones u64,
//   bytes u64, oldest u64, a count u32 and that many keyspaces u32
//
// Numbers are little-endian. The digest is record_digest() with the range, one byte, as the key.
#pragma once

#include <optional>
#include <vector>

#include "storage/hints/hint_sums.h"
#include "storage/run/run_head.h"
#include "storage/sqlite/sqlite_statement.h"

namespace parley::storage {

// What the table of an earlier format has in a range. A store has no such table, and writes Gone.
enum class OldRows : std::uint8_t {
  Gone = 0,
  Needed = 1,   // they lie under the runs
  Drained = 2,  // the runs have them, and they are yet to be deleted
};

struct ManifestRow {
  struct EnteredRun {
    RunInfo info;
    DueTimes due_from{0, 0, 0};  // earlier due times are done with
  };

  RangeNumber range = 0;
  std::uint64_t flush_mark = 0;  // the journal is not needed up to and with this commit
  std::uint64_t next_run_id = 1;
  OldRows old_rows = OldRows::Gone;
  std::vector<EnteredRun> runs = {};  // from new to old
  HintSums hints = {};

  // nullopt: it is damaged.
  static std::optional<ManifestRow> decode(std::int64_t range, std::uint64_t digest,
                                           ByteView value);
};

// Both throw SqliteError. A row that is missing or damaged is corrupt().
void put_manifest_row(const Connection& connection, const ManifestRow& row);
std::vector<ManifestRow> read_manifest(const Connection& connection);

}  // namespace parley::storage
