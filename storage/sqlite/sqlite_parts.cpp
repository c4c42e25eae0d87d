#include "storage/sqlite/sqlite_parts.h"

#include "storage/disk/data_directory.h"
#include "storage/disk/write_behind.h"
#include "storage/sqlite/sqlite_no_wait.h"
#include "storage/sqlite/sqlite_schema.h"

namespace parley::storage {

Result<std::unique_ptr<SqliteParts>> open_parts(const SqliteSettings& settings,
                                                const std::string& directory,
                                                const StoreOptions& options,
                                                const std::function<Instant()>& now, WallTime wall,
                                                const Logger& log, MetricRegistry& metrics) {
  const Instant deadline = now() + options.survey_wait();
  auto parts = std::make_unique<SqliteParts>(options.memory_bytes());
  const bool glances = settings.glances && settings.real_directory && NoWait::prepare();
  const std::string path = database_in(directory);
  if (settings.real_directory) {
    auto lock = DirectoryLock::take(directory);
    if (!lock) return lock.error();
    parts->lock = std::move(*lock);
  }
  const DataFiles files(settings, directory);
  try {
    files.finish_replacement();
  } catch (const SqliteError& error) {
    return open_error(path, error);
  }
  if (settings.real_directory) {
    close_to_others(directory, log);
    const Status made = make_private_file(path);
    if (!made) return made.error();
    parts->ahead = std::make_unique<ReadAhead>(path);
  }
  parts->vfs = std::make_unique<SyncCountVfs>(
      settings.vfs, settings.real_directory ? send_pages_of(path) : [] { return 0; }, metrics);
  if (!parts->vfs->usable()) {
    return Error{ErrorCode::InvalidArgument, "there is no SQLite VFS named " + settings.vfs};
  }
  const std::string vfs = parts->vfs->name();
  auto writing = open_writing(path, vfs, settings.synchronous);
  if (!writing) return writing.error();
  parts->writing = std::move(*writing);
  try {
    parts->reading = open_reading(path, vfs);
    parts->state = scan(parts->writing, parts->memory, {settings.survey_rows, now}, deadline, wall);
    if (parts->state.marks_damaged) log.warn("store.fold_marks_damaged", {{"path", path}});
    parts->copying = open_reading(path, vfs);
    if (glances) parts->glancing = open_reading(path, vfs);
    if (parts->state.surveyed_to) parts->surveying = open_reading(path, vfs);
  } catch (const SqliteError& error) {
    return open_error(path, error);
  }
  if (!parts->state.damaged.empty()) {
    return Error{ErrorCode::Damaged,
                 path + ": damaged: " + parts->state.damaged + " fails its checksum"};
  }
  if (settings.copies_named) parts->state.backup = std::make_unique<NamedBackup>(files, log);
  return parts;
}

}  // namespace parley::storage
