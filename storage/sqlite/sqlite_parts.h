// The blocking part of a start: the directory, the connections, and what is read before the store
// can answer.
#pragma once

#include <memory>
#include <string>

#include "storage/disk/data_directory.h"
#include "storage/sqlite/sqlite_settings.h"
#include "storage/sqlite/sqlite_sync_count.h"
#include "storage/sqlite/stored_state.h"

namespace parley::storage {

struct SqliteParts {
  explicit SqliteParts(std::uint64_t memory_bytes) : memtable(memory_bytes) {}

  DirectoryLock lock;
  std::optional<File> database;       // outlives the connections
  std::unique_ptr<SyncCountVfs> vfs;  // outlives them, too
  Connection writing, copying, reading;
  std::unique_ptr<RunFiles> files;  // outlives the runs
  Memtable memtable;
  StoredState state;
  std::unique_ptr<NamedBackup> backup;  // may be none
};

inline std::string database_in(const std::string& directory) { return directory + "/parley.db"; }

// Errors as of open_sqlite_store().
Result<std::unique_ptr<SqliteParts>> open_parts(const SqliteSettings& settings,
                                                const std::string& directory,
                                                const StoreOptions& options, WallTime wall,
                                                const Logger& log, MetricRegistry& metrics);

}  // namespace parley::storage
