// When a record needs the sweeper. Pure.
#pragma once

#include "replication/version/version.h"
#include "storage/sqlite/sqlite_settings.h"

namespace parley::replication {

storage::DueTimes due_times(const VersionSet& set);
// Of a stored record or of its summary, for SqliteSettings::due_times.
storage::DueTimes due_times_of(storage::KeyspaceNumber keyspace, ByteView record);

}  // namespace parley::replication
