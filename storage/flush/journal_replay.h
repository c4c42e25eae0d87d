// The start's part in the journal: each entry behind the flush mark of its range goes into the
// memtable. An entry that has rotted counts as a damage mark, unless the runs have the same value.
#pragma once

#include <span>

#include "storage/flush/journal_length.h"
#include "storage/manifest/range_state.h"
#include "storage/memtable/memtable.h"

namespace parley::storage {

// The records whose newest entry has rotted, each with its commit.
using RottenEntries = std::map<RecordKey, std::uint64_t>;

// Throws SqliteError, which is corrupt() if the end of an entry cannot be found.
JournalLength replay_journal(const Connection& connection, std::span<const RangeSnapshot> ranges,
                             Memtable& memtable, RottenEntries& rotten);

}  // namespace parley::storage
