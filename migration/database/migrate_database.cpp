#include "migration/database/migrate_database.h"

#include "migration/database/change_table.h"
#include "migration/database/needs_migration.h"
#include "migration/database/old_file_reader.h"
#include "storage/salvage/directory_parts.h"
#include "storage/salvage/directory_writer.h"
#include "storage/sqlite/sqlite_schema.h"

namespace parley::migration {
namespace {

// A creation that was cut short has left a rollback journal. Only SQLite can undo it, and the
// file's pages mean nothing until then.
Status undo_cut_creation(const storage::DataFiles& files) {
  const std::string name = storage::DataFiles::kDatabase;
  if (files.status(name + "-journal").st_size <= 0 || !files.exists(name)) return Done{};
  const auto lock = storage::lock_directory(files.directory(), files.system());
  if (!lock) return lock.error();
  storage::reads_without_damage([&] {
    storage::open_reading(files.path(name), files.settings().vfs)
        .number("SELECT count(*) FROM sqlite_schema");
  });
  return Done{};
}

// A file that cannot even be opened is left to the store, which says why.
Result<bool> is_due(const storage::ClosedDirectory& directory) {
  if (directory.path.empty()) return false;
  const storage::DataFiles files(directory.settings, directory.path);
  try {
    if (const Status undone = undo_cut_creation(files); !undone) return undone.error();
    return needs_migration(files, directory.progress);
  } catch (const storage::SqliteError& error) {
    if (error.primary() == SQLITE_CANTOPEN) return false;
    return storage::open_error(files.path(storage::DataFiles::kDatabase), error);
  }
}

bool has_lost_pages(storage::DirectoryParts& all, const storage::FileReport& report) {
  if (!all.file.is_sound() || all.file.has_unread_pages() || report.has_forgotten()) return true;
  for (storage::RangeNumber range = 0; range < storage::kRanges; ++range) {
    const storage::RangeParts& parts = all.runs.parts(range);
    if (parts.is_damaged() || !parts.is_as_entered) return true;
  }
  return false;
}

// A range that needs the old table becomes one run, and the others keep theirs.
Status rewrite_old_files(storage::DirectoryParts& all, storage::FileReport& report) {
  storage::DirectoryWriter writer(all, report, {{.with_damaged_hints = true}});
  for (storage::RangeNumber range = 0; range < storage::kRanges; ++range) writer.plan_flush(range);
  if (has_lost_pages(all, report) || !writer.uncovered().is_empty()) {
    return Error{ErrorCode::Damaged,
                 all.files.directory() + ": its migration has met files that are damaged"};
  }
  if (report.unmarked.any()) report.unmarked.add_to(all.named[storage::LostRecords::kName]);
  ChangeTable changes(static_cast<OldFileReader&>(all.file).pages());
  const auto add_changes = [&changes](const storage::Connection& copy) { changes.copy_to(copy); };
  return storage::write_if_room(all.files, writer.needed_bytes() + changes.needed_bytes(), [&] {
    writer.replace_database(storage::DataFiles::kCompacted, add_changes);
  });
}

}  // namespace

Result<std::unique_ptr<storage::FileReader>> read_any_format(const storage::DataFiles& files,
                                                             storage::PageFile& pages) {
  return std::unique_ptr<storage::FileReader>(std::make_unique<OldFileReader>(files, pages));
}

Status migrate_database(storage::ClosedDirectory directory, const Salvage& salvage,
                        const Logger& log) {
  const Result<bool> due = is_due(directory);
  if (!due) return due.error();
  if (!*due) return Done{};
  log.info("store.migrating", {{"directory", directory.path}});
  if (directory.progress) directory.progress();
  directory.read_file = read_any_format;
  const auto report = storage::change_directory(directory, rewrite_old_files);
  if (report) {
    log.info("store.migrated", {{"records", report->records},
                                {"hints", report->hints},
                                {"damaged", report->damaged},
                                {"bytes_before", report->bytes_before},
                                {"bytes_after", report->bytes_after}});
    return Done{};
  }
  const Error& error = report.error();
  if (error.code != ErrorCode::Damaged)
    return Error{error.code, "the data of an earlier release has to be migrated: " + error.message};
  Status salvaged = salvage(directory, error);
  if (salvaged) log.info("store.migrated", {{"by", "salvage"}});
  return salvaged;
}

}  // namespace parley::migration
