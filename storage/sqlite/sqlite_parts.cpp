#include "storage/sqlite/sqlite_parts.h"

#include "storage/disk/data_directory.h"
#include "storage/sqlite/sqlite_schema.h"

namespace parley::storage {
namespace {

// True: the directory has had a database, and has neither that nor runs now. SQLite would delete
// its log.
bool check_lost_database(const DataFiles& files, const RunFiles& runs) {
  if (files.open(DataFiles::kDatabase).size() > 0) return false;
  if (!runs.list().empty())
    throw SqliteError{SQLITE_CORRUPT, "it is missing or empty, and there are runs beside it"};
  const std::string log = DataFiles::kDatabase + std::string("-wal");
  if (files.open(log).size() == 0) return !NamedBackup::load(files).named.empty();
  files.move(log, files.aside() + "-wal");
  return true;
}

void mark_overwritten(const DataFiles& files, const Logger& log) {
  try {
    files.mark_overwritten();
  } catch (const SqliteError& error) {
    log.error("store.overwrite_not_marked", {{"error", error.text}});
  }
}

}  // namespace

Result<std::unique_ptr<SqliteParts>> open_parts(const SqliteSettings& settings,
                                                const std::string& directory,
                                                const StoreOptions& options, WallTime wall,
                                                const Logger& log, MetricRegistry& metrics) {
  if (const Status fits = check_sqlite_version(); !fits) return fits.error();
  auto parts = std::make_unique<SqliteParts>(options.memory_bytes());
  const std::string path = database_in(directory);
  FileSystem& system = *settings.file_system;
  auto lock = lock_directory(directory, system);
  if (!lock) return lock.error();
  parts->lock = std::move(*lock);
  const DataFiles files(settings, directory);
  bool has_lost_database = false;
  try {
    files.finish_replacement();
    parts->files = std::make_unique<RunFiles>(settings, directory, options.index_memory_bytes());
    has_lost_database = check_lost_database(files, *parts->files);
  } catch (const SqliteError& error) {
    return open_error(path, error);
  }
  close_to_others(directory, log, system);
  // SQLite would make it with a wider mode, which the files beside it copy. Trouble other than a
  // lack of room is left for SQLite to report.
  const Errno refusal = File(system, path, O_WRONLY | O_CREAT | O_EXCL).open_error();
  if (is_lack_of_room(refusal)) return refused_directory(path, refusal);
  const File& database = parts->database.emplace(system, path, O_RDONLY | O_NONBLOCK);
  parts->vfs = std::make_unique<SyncCountVfs>(settings.vfs, database, metrics);
  if (!parts->vfs->usable()) {
    return Error{ErrorCode::InvalidArgument, "there is no SQLite VFS named " + settings.vfs};
  }
  parts->vfs->add_run_syncs(parts->files->syncs, metrics);
  const std::string vfs = parts->vfs->name();
  auto writing = open_writing(system, path, vfs, settings.synchronous);
  if (!writing) return writing.error();
  parts->writing = std::move(*writing);
  try {
    parts->reading = open_reading(path, vfs);
    parts->copying = open_reading(path, vfs);
    StoredState& state = parts->state;
    state = read_stored_state(parts->writing, *parts->files, parts->memtable, wall);
    sort_out_runs(parts->writing, state.ranges, *parts->files, state.journal.last_commit(), log);
    mark_losses(parts->writing, state, has_lost_database);
  } catch (const SqliteError& error) {
    return open_error(path, error);
  }
  if (settings.watch_interval > 0s)
    parts->vfs->overwrites().start([files, log] { mark_overwritten(files, log); });
  if (settings.copies_named) parts->backup = std::make_unique<NamedBackup>(files, log);
  return parts;
}

}  // namespace parley::storage
