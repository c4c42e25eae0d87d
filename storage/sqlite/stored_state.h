// What a store reads once, at open: the named values, the manifest, the heads of the runs and the
// journal. Sums and inventory follow from these, without a look at any other record.
#pragma once

#include "storage/flush/journal_replay.h"
#include "storage/hints/hint_ledger.h"
#include "storage/manifest/open_ranges.h"
#include "storage/memtable/memtable.h"
#include "storage/salvage/named_backup.h"

namespace parley::storage {

struct StoredState {
  WallTime opened;
  NamedValues named;
  OpenedRanges ranges;
  JournalLength journal;
  RottenEntries rotten;
  SlotChanges slot_sums;
  Inventory inventory;
  HintLedger hints;
  bool holds_data = false;
};

// Puts into `memtable` what the runs lack. Throws SqliteError.
StoredState read_stored_state(const Connection& connection, RunFiles& files, Memtable& memtable,
                              WallTime opened);

// Adds what this start has found to the LostRecords. On a full disk that holds only in memory.
void mark_losses(const Connection& connection, StoredState& state, bool has_lost_database);

}  // namespace parley::storage
