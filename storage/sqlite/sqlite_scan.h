// What a store reads once, at open: the journal, the totals of the hints, the named values, and as
// much of the survey as it has time for. Throws SqliteError.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "storage/hints/hint_ledger.h"
#include "storage/memtable/fold_marks.h"
#include "storage/memtable/record_memory.h"
#include "storage/salvage/named_backup.h"
#include "storage/table/sqlite_table_walk.h"

namespace parley::storage {

struct StoredState {
  std::optional<RecordKey> surveyed_to;  // nullopt: the survey is over
  std::uint64_t journal_bytes = 0;
  std::uint64_t commits = 0;  // Store::commits
  FoldMarks marks;
  bool marks_damaged = false;
  bool is_migrating = false;
  WallTime opened;
  HintLedger hints;
  NamedValues named;
  std::unique_ptr<NamedBackup> backup;  // may be none
  std::string damaged;                  // what cannot be used, in words; empty: nothing
};

// Puts into `memory` what the journal has and the table may lack. The survey reads one page,
// and more until `deadline`.
StoredState scan(const Connection& connection, RecordMemory& memory, const TableWalk::Pages& pages,
                 Instant deadline, WallTime opened);

}  // namespace parley::storage
