// What a store reads once, at open: the journal, the sums of the slots, the totals of the hints,
// the named values. Throws SqliteError.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "storage/fold_marks.h"
#include "storage/hint_ledger.h"
#include "storage/record_memory.h"
#include "storage/sqlite_statement.h"

namespace parley::storage {

struct StoredState {
  std::map<KeyspaceNumber, std::map<Slot, std::uint64_t>> slot_sums;
  std::uint64_t records = 0;
  std::uint64_t journal_bytes = 0;
  std::uint64_t commits = 0;  // Store::commits
  FoldMarks marks;
  bool marks_damaged = false;
  HintLedger hints;
  std::map<Bytes, Bytes, std::less<>> named;
  std::string damaged;  // what cannot be used, in words; empty: nothing
};

// Puts into `memory` what the journal has and the table may lack. With `second`, two threads
// read the table.
StoredState scan(const Connection& connection, const Connection* second, RecordMemory& memory);

}  // namespace parley::storage
