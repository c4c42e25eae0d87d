#include "storage/salvage/directory_parts.h"

#include <cstring>

#include "storage/disk/ballast_file.h"
#include "storage/salvage/named_backup.h"
#include "storage/sqlite/sqlite_schema.h"

namespace parley::storage {
namespace {

// For the manifest, the named values, and the log of the next start.
constexpr std::uint64_t kNewFileBytes = 1_MiB;

// Their proofs end with the next commit, and their room may be needed before it.
void remove_orphans(DirectoryParts& all) {
  for (RangeNumber range = 0; range < kRanges; ++range) {
    const RangeParts& parts = all.runs.parts(range);
    if (parts.unused.empty()) continue;
    std::vector<RunPtr> runs;
    for (const FoundRun& found : parts.runs) {
      if (!found.is_bad()) runs.push_back(found.run);
    }
    std::vector<RunName> names;
    for (const RunName& name : parts.unused) names.insert(names.end(), {name, name.key_file()});
    RangeContents contents{runs, all.file.digests(range)};
    if (parts.has_base) contents.base = [&] { return all.file.base(range, true, true); };
    for (const RunName& name : find_orphans(all.runs.live(), names, all.file.replaced(), contents))
      all.files.remove(name.path());
  }
}

bool has_no_record(DirectoryParts& all) {
  if (!all.files.runs().empty()) return false;
  FileReport report;
  Uncovered uncovered;
  for (RangeNumber range = 0; range < kRanges && report.records == 0; ++range) {
    RangeReader(all, range, report, uncovered).read({}, [](const SalvagedEntry&) {});
  }
  return report.records == 0;
}

Error copy_error(const DataFiles& files, const SqliteError& error) {
  return {error.disk_full() ? ErrorCode::DiskFull
          : error.corrupt() ? ErrorCode::Damaged
                            : ErrorCode::Internal,
          "cannot copy " + files.path(DataFiles::kDatabase) + ": " + error.text +
              "; nothing was lost by this: check the disk, and try again"};
}

}  // namespace

Result<DirectoryLock> lock_closed(const DataFiles& files, bool writes) {
  if (const Status fits = check_sqlite_version(); writes && !fits) return fits.error();
  const std::string path = files.path(files.current());
  const FileStatus file = files.system().lstat(path);
  if (file.error != 0 && (file.error != ENOENT || files.runs().empty())) {
    return invalid(path + ": " + std::strerror(file.error) + ": name the --data-dir of a node");
  }
  // The log of a link lies beside its target.
  if (file.error == 0 && !S_ISREG(file.st_mode)) {
    return invalid(path + " is no ordinary file: name the directory that holds the file itself");
  }
  return (writes ? lock_directory : share_directory)(files.directory(), files.system());
}

Result<FileReport> with_parts(const ClosedDirectory& directory, const DataFiles& files,
                              const UseParts& use) {
  const std::string path = files.path(files.current());
  PageFile pages(files, directory.progress);
  NamedBackup::Content backup = NamedBackup::load(files);
  const auto wrong = judge_header(path, pages.read(1));
  if (wrong && wrong->code != ErrorCode::Damaged) return *wrong;
  if (wrong && backup.format > kSchemaVersion) {
    return Error{ErrorCode::Unsupported, path + ": written by a newer version: start that version"};
  }
  const auto reader = directory.read_file(files, pages);
  if (!reader) return reader.error();
  FileReader& file = **reader;
  RunFinder runs(files, file, directory.progress);
  DirectoryParts all{directory, files, file, runs, file.named()};
  // An old copy of parley.db may not know the keyspaces of the runs.
  const bool is_old_copy = file.is_sound() && runs.is_database_older();
  if (is_old_copy) all.named.swap(backup.named);
  if (is_old_copy || file.lacks_named()) all.named.merge(backup.named);
  if (runs.are_stray()) all.named = NamedBackup::load({directory.settings, files.path("..")}).named;
  if (wrong && all.named.empty() && has_no_record(all)) return *wrong;
  FileReport report;
  report.bad_pages = files.has_lost_commits() ? 1 : 0;
  report.bytes_before = pages.bytes() + runs.file_bytes();
  if (const Status used = use(all, report); !used) return used.error();
  if (runs.are_stray()) return report;
  report.bad_pages += file.bad_pages();
  report.bad_rows += file.bad_rows() + (is_old_copy ? 1 : 0);
  return report;
}

Status write_if_room(const DataFiles& files, std::uint64_t bytes,
                     const std::function<void()>& write) {
  const std::uint64_t needed = kNewFileBytes + bytes, free = files.free_bytes();
  try {
    if (free >= needed) {
      write();
      return Done{};
    }
  } catch (const SqliteError& error) {
    if (!error.disk_full()) throw;
  }
  return Error{ErrorCode::DiskFull,
               "a new file for what is readable needs " + std::to_string(needed) +
                   " bytes of free disk, and " +
                   (free < needed ? std::to_string(free) + " are free" : "the disk took less") +
                   "; nothing was changed: make room, or move the directory to a larger disk"};
}

Result<FileReport> change_directory(const ClosedDirectory& directory, const UseParts& change) {
  const DataFiles files(directory.settings, directory.path);
  try {
    const auto lock = lock_closed(files, true);
    if (!lock) return lock.error();
    files.remove(BallastFile::kName);
    files.finish_replacement();
    auto report = with_parts(directory, files, [&](auto& all, auto& out) -> Status {
      try {
        remove_orphans(all);
        return change(all, out);
      } catch (const SqliteError& error) {
        return copy_error(files, error);
      }
    });
    files.finish_replacement();
    return report;
  } catch (const SqliteError& error) {
    return copy_error(files, error);
  }
}

}  // namespace parley::storage
