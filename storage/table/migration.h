// Brings what formats 1 and 2 wrote into the form of format 3: first the old hints, then each row
// that is too large. Readers know both forms, and no step changes a record, so nobody else has to
// know how far it is. A step stores where it ended in its own transaction, and the next one reads
// that. So a power cut or a full disk only makes a step happen again. Throws SqliteError.
#pragma once

#include <functional>

#include "storage/table/table_writer.h"

namespace parley::storage {

// The named value that exists until the migration is complete: the last key that it has passed
// (keyspace u32, token u64, the key), or nothing.
inline constexpr const char* kMigrationName = "migration";

// One step, which ends soon after `is_late`. False: the migration is complete.
bool migrate_some(const Connection& connection, TableWriter& table, WriterRows& rows,
                  const std::function<bool()>& is_late);

}  // namespace parley::storage
