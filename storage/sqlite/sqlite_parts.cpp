#include "storage/sqlite/sqlite_parts.h"

#include "storage/disk/data_directory.h"
#include "storage/disk/write_behind.h"
#include "storage/sqlite/sqlite_raw_file.h"
#include "storage/sqlite/sqlite_schema.h"

namespace parley::storage {
namespace {

// True: the directory has had a database, and has neither that nor runs now. SQLite would delete
// its log.
bool check_lost_database(const DataFiles& files, const RunFiles& runs) {
  const auto has_bytes = [&files](const std::string& name) {
    if (!files.exists(name)) return false;
    auto file = RawFile::open(files.path(name), files.settings().vfs,
                              SQLITE_OPEN_READONLY | SQLITE_OPEN_MAIN_DB);
    return file && file->size() > 0;
  };
  if (has_bytes(DataFiles::kDatabase)) return false;
  if (!runs.list().empty())
    throw SqliteError{SQLITE_CORRUPT, "it is missing or empty, and there are runs beside it"};
  const std::string log = DataFiles::kDatabase + std::string("-wal");
  if (!has_bytes(log)) return !NamedBackup::load(files).named.empty();
  files.move(log, files.aside() + "-wal");
  return true;
}

}  // namespace

Result<std::unique_ptr<SqliteParts>> open_parts(const SqliteSettings& settings,
                                                const std::string& directory,
                                                const StoreOptions& options, WallTime wall,
                                                const Logger& log, MetricRegistry& metrics) {
  if (const Status fits = check_sqlite_version(); !fits) return fits.error();
  auto parts = std::make_unique<SqliteParts>(options.memory_bytes());
  const std::string path = database_in(directory);
  if (settings.real_directory) {
    auto lock = DirectoryLock::take(directory);
    if (!lock) return lock.error();
    parts->lock = std::move(*lock);
  }
  const DataFiles files(settings, directory);
  bool has_lost_database = false;
  try {
    files.finish_replacement();
    parts->files = std::make_unique<RunFiles>(settings, directory, options.index_memory_bytes());
    has_lost_database = check_lost_database(files, *parts->files);
  } catch (const SqliteError& error) {
    return open_error(path, error);
  }
  if (settings.real_directory) {
    close_to_others(directory, log);
    const Status made = make_private_file(path);
    if (!made) return made.error();
  }
  parts->vfs = std::make_unique<SyncCountVfs>(
      settings.vfs, settings.real_directory ? send_pages_of(path) : [] { return 0; }, metrics);
  if (!parts->vfs->usable()) {
    return Error{ErrorCode::InvalidArgument, "there is no SQLite VFS named " + settings.vfs};
  }
  parts->vfs->add_run_syncs(parts->files->syncs, metrics);
  const std::string vfs = parts->vfs->name();
  auto writing = open_writing(path, vfs, settings.synchronous, log);
  if (!writing) return writing.error();
  parts->writing = std::move(*writing);
  try {
    parts->reading = open_reading(path, vfs);
    parts->copying = open_reading(path, vfs);
    parts->can_shrink = parts->writing.number("PRAGMA auto_vacuum") != 0;
    parts->old_table = OldTable::open(path, vfs);
    if (parts->old_table && settings.real_directory)
      parts->ahead = std::make_unique<ReadAhead>(path);
    StoredState& state = parts->state;
    state = read_stored_state(parts->writing, *parts->files, parts->old_table.get(),
                              parts->memtable, wall);
    sort_out_runs(parts->writing, state.ranges, *parts->files, state.journal.last_commit(), log);
    mark_losses(parts->writing, state, has_lost_database);
  } catch (const SqliteError& error) {
    return open_error(path, error);
  }
  if (settings.copies_named) parts->backup = std::make_unique<NamedBackup>(files, log);
  return parts;
}

}  // namespace parley::storage
