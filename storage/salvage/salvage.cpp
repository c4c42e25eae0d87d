#include "storage/salvage/salvage.h"

#include <algorithm>
#include <filesystem>
#include <utility>

#include "storage/disk/directory_lock.h"
#include "storage/salvage/file_reader.h"
#include "storage/salvage/named_backup.h"
#include "storage/table/table_writer.h"

namespace parley::storage {
namespace {

using LockResult = Result<std::unique_ptr<DirectoryLock>>;
using UseReader = std::function<Result<FileReport>(FileReader&, NamedValues)>;

// For the empty tables, the named values, and the log of the next start.
constexpr std::uint64_t kNewFileBytes = 1_MiB;

// With what may stay empty in its pages.
std::uint64_t room_for(const RecordKey& key, const Found& found) {
  const std::uint64_t bytes = key.key.size() + found.value.size() + 48;
  return bytes + std::min<std::uint64_t>(bytes / 2, kPageBytes) + bytes / 256;
}

KeyspaceNumber keyspace_of_row(const RecordKey& key) {
  const auto hint = hint_key_of(key);
  return hint ? hint->record.keyspace : key.keyspace;
}

LockResult lock_closed(const ClosedDirectory& directory, const DataFiles& files, bool writes) {
  if (!directory.settings.real_directory) return std::unique_ptr<DirectoryLock>();
  const std::string path = files.path(files.current());
  std::error_code code;
  const auto status = std::filesystem::symlink_status(path, code);
  if (code) return invalid(path + ": " + code.message() + ": name the --data-dir of a node");
  // The log of a link lies beside its target.
  if (!std::filesystem::is_regular_file(status)) {
    return invalid(path + " is no ordinary file: name the directory that holds the file itself");
  }
  return writes ? DirectoryLock::take(directory.path) : DirectoryLock::share(directory.path);
}

Result<FileReport> with_reader(const ClosedDirectory& directory, const DataFiles& files,
                               const UseReader& use) {
  const std::string path = files.path(files.current());
  PageFile file(path, directory.settings.vfs, directory.progress);
  NamedBackup::Content backup = NamedBackup::load(files);
  const Bytes header = file.read(1);
  const auto wrong = judge_header(path, header);
  if (wrong && wrong->code != ErrorCode::Damaged) return *wrong;
  if (wrong && backup.format > kSchemaVersion) {
    return Error{ErrorCode::Unsupported, path + ": written by a newer version: start that version"};
  }
  FileReader reader(file, wrong ? 0 : number_at(header, 60) & kFormatMask, directory.token_of);
  NamedValues named = reader.named();
  if (reader.lacks_named()) named.merge(backup.named);
  if (wrong && named.empty() && reader.read([](const auto&, const auto&) {}).records == 0) {
    return *wrong;
  }
  return use(reader, std::move(named));
}

// `only`: the keyspaces to copy; null: all.
FileReport write_copy(const DataFiles& files, FileReader& reader, const NamedValues& named,
                      const std::set<KeyspaceNumber>* only = nullptr) {
  files.prepare(DataFiles::kNew);
  const Connection copy = create_without_log(files.path(DataFiles::kNew), files.settings().vfs);
  TableWriter table(copy, files.settings().summarize);
  WriterRows rows(copy);
  copy.exec("BEGIN");
  FileReport report;
  if (only == nullptr || !only->empty())
    report = reader.read([&table, only](const RecordKey& key, const Found& found) {
      if (only != nullptr && !only->contains(keyspace_of_row(key))) return;
      table.put(key, found.digest, found.value);
    });
  for (const auto& [name, value] : named) rows.put_named(name, value);
  if (reader.commits() > 0) rows.append_journal(reader.commits(), {});
  copy.exec("COMMIT");
  report.bytes_after = loaded_number(copy.number("PRAGMA page_count")) * kPageBytes;
  // So that a start has nothing to write to the file itself.
  copy.exec("PRAGMA journal_mode=WAL");
  return report;
}

Result<FileReport> copy_if_room(const DataFiles& files, FileReader& reader,
                                const NamedValues& named, std::uint64_t reserve) {
  std::uint64_t needed = kNewFileBytes + reserve;
  reader.read([&](const RecordKey& key, const Found& found) { needed += room_for(key, found); });
  const std::uint64_t free = files.free_bytes();
  try {
    if (free >= needed) return write_copy(files, reader, named);
  } catch (const SqliteError& error) {
    files.remove(DataFiles::kNew);
    if (!error.disk_full()) throw;
  }
  return Error{ErrorCode::DiskFull,
               "a new file for what is readable needs " + std::to_string(needed) +
                   " bytes of free disk, and " +
                   (free < needed ? std::to_string(free) + " are free" : "the disk took less") +
                   "; nothing was changed: make room, or move the directory to a larger disk"};
}

// `write` makes DataFiles::kNew, which gets the name `ready`.
Result<FileReport> replace_database(const ClosedDirectory& directory, const DataFiles& files,
                                    const char* ready, const UseReader& write) {
  try {
    const LockResult lock = lock_closed(directory, files, true);
    if (!lock) return lock.error();
    files.finish_replacement();
    auto report = with_reader(directory, files, write);
    if (report) files.rename(DataFiles::kNew, ready);
    files.finish_replacement();
    return report;
  } catch (const SqliteError& error) {
    return Error{error.disk_full() ? ErrorCode::DiskFull : ErrorCode::Internal,
                 "cannot copy " + files.path(DataFiles::kDatabase) + ": " + error.text +
                     "; nothing was lost by this: check the disk, and try again"};
  }
}

}  // namespace

bool has_damaged_log(const ClosedDirectory& directory) {
  const DataFiles files(directory.settings, directory.path);
  try {
    const LockResult lock = lock_closed(directory, files, false);
    return lock &&
           PageFile(files.path(files.current()), directory.settings.vfs, {}).is_log_damaged();
  } catch (const SqliteError&) {
    return false;
  }
}

Result<FileReport> read_directory(const ClosedDirectory& directory, const DirectoryVisitor& see) {
  const DataFiles files(directory.settings, directory.path);
  const auto give = [&see](const RecordKey& key, const Found& found) {
    const auto hint = hint_key_of(key);
    if (!hint) return see.record(key, found);
    const HintShare share = hint_share_of(found.value, found.value.size(), {});
    const Bytes set = found.value.substr(found.value.size() - share.bytes);
    see.hint({*hint, set, record_digest(hint->record.key, set), share.created, share.sole});
  };
  const auto read = [&](FileReader& reader, const NamedValues& named) -> Result<FileReport> {
    const Status seen = see.named ? see.named(named) : Status(Done{});
    if (!seen) return seen.error();
    return reader.read(give);
  };
  try {
    const LockResult lock = lock_closed(directory, files, false);
    if (!lock) return lock.error();
    return with_reader(directory, files, read);
  } catch (const SqliteError& error) {
    return open_error(files.path(DataFiles::kDatabase), error);
  }
}

Result<FileReport> compact_directory(const ClosedDirectory& directory) {
  const DataFiles files(directory.settings, directory.path);
  const auto write = [&](FileReader& reader, const NamedValues& named) -> Result<FileReport> {
    auto report = copy_if_room(files, reader, named, 0);
    if (!report || (!report->has_forgotten() && report->damaged == 0)) return report;
    return Error{ErrorCode::Damaged,
                 files.path(DataFiles::kDatabase) +
                     " is damaged; nothing was changed: start the node, which keeps what is "
                     "readable when it meets the damage; if it never does, replace its disk by an "
                     "empty one"};
  };
  return replace_database(directory, files, DataFiles::kCompacted, write);
}

Result<FileReport> salvage_directory(const ClosedDirectory& directory, std::uint64_t reserve,
                                     const std::function<void(NamedValues&, bool)>& mark) {
  const DataFiles files(directory.settings, directory.path);
  const auto write = [&](FileReader& reader, NamedValues named) {
    mark(named, reader.may_have_old_rows());
    auto report = copy_if_room(files, reader, named, reserve);
    if (report) report->set_aside = files.path(files.aside());
    return report;
  };
  return replace_database(directory, files, DataFiles::kSalvaged, write);
}

Result<FileReport> empty_directory(const ClosedDirectory& directory,
                                   const std::set<KeyspaceNumber>& kept,
                                   const std::function<void(NamedValues&)>& change) {
  const DataFiles files(directory.settings, directory.path);
  const auto write = [&](FileReader& reader, NamedValues named) {
    change(named);
    FileReport report = write_copy(files, reader, named, &kept);
    report.set_aside = files.path(files.purged_folder());
    return report;
  };
  return replace_database(directory, files, DataFiles::kEmptied, write);
}

}  // namespace parley::storage
