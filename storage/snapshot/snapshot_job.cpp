#include "storage/snapshot/snapshot_job.h"

#include <utility>

#include "storage/manifest/manifest_row.h"
#include "storage/sqlite/sqlite_rows.h"
#include "storage/sqlite/sqlite_schema.h"

namespace parley::storage {

SnapshotJob::SnapshotJob(const SideFolders& folders, std::string part, NamedEdit edit)
    : folders_(folders),
      part_(std::move(part)),
      edit_(std::move(edit)),
      file_(folders.machine().create(part_ + "/" + DataFiles::kDatabase)) {
  const std::string& vfs = folders.own().settings().vfs;
  source_ = open_reading(folders.own().path(DataFiles::kDatabase), vfs);
  source_.exec("BEGIN");
  link_runs();
  copy_ = Connection(folders.machine().path(part_ + "/" + DataFiles::kDatabase),
                     SQLITE_OPEN_READWRITE, vfs);
  copy_.exec("PRAGMA journal_mode=OFF");
  copy_.exec("PRAGMA synchronous=OFF");
  backup_.reset(sqlite3_backup_init(copy_.get(), "main", source_.get(), "main"));
  if (backup_ == nullptr) copy_.fail(sqlite3_extended_errcode(copy_.get()));
}

void SnapshotJob::link_runs() const {
  const auto link = [this](const RunName& name, bool is_needed) {
    const Errno error = folders_.own().system().link(
        folders_.own().path(name.path()), folders_.machine().path(part_ + "/" + name.path()));
    if (error == ENOENT && !is_needed) return;
    throw_on_error(error, SQLITE_IOERR, folders_.own().path(name.path()),
                   error == EXDEV ? "is on another file system than the folder snapshots"
                                  : "cannot be linked");
  };
  for (const ManifestRow& row : read_manifest(source_)) {
    for (const auto& [info, due_from] : row.runs) {
      link(info.name, true);
      // A store does without a key file that is lost, until the scrub writes it anew.
      if (info.key_file_checksum != 0) link(info.name.key_file(), false);
    }
  }
}

void SnapshotJob::edit_copy() const {
  if (!edit_.edit) return;
  const Bytes value = WriterRows(copy_).named(edit_.name).value_or("");
  if (!value.empty()) put_named_row(copy_, edit_.name, edit_.edit(value));
}

// Its pages leave bit by bit, so that the sync at the end holds up no commit for long.
bool SnapshotJob::step() {
  constexpr int kStepPages = 256;
  const int code = sqlite3_backup_step(backup_.get(), kStepPages);
  if (code != SQLITE_OK && code != SQLITE_DONE)
    throw SqliteError{code, std::string("parley.db cannot be copied: ") + sqlite3_errstr(code)};
  throw_on_error(file_.send_pages(0), SQLITE_IOERR_WRITE, DataFiles::kDatabase, "cannot be copied");
  if (code == SQLITE_OK) return false;
  backup_.reset();
  source_ = {};
  edit_copy();
  copy_ = {};
  file_.sync();
  folders_.machine().sync_folder(part_ + "/" + kRunFolder);
  folders_.machine().sync_folder(part_);
  return true;
}

}  // namespace parley::storage
