// What can be done with a data directory that no store has open: read it, copy it into smaller
// files, or keep what is readable of damaged ones (docs/internals/repair.md#damaged-files). They
// write the present format. All calls block.
//
// Errors of each: InvalidArgument (no data directory, not permitted, in use), Unsupported (a format
// that `read_file` does not know), Damaged (nothing of it can be read). Of those that write:
// DiskFull, which names the bytes that are needed. Nothing is changed then.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <span>
#include <string>

#include "storage/lost_records.h"
#include "storage/salvage/uncovered.h"
#include "storage/sqlite/sqlite_settings.h"

namespace parley::storage {

using NamedValues = std::map<Bytes, Bytes, std::less<>>;

class DataFiles;
class FileReader;
class PageFile;
// Gives the reader of a parley.db (file_reader.h). Errors: Unsupported. Throws SqliteError.
using ReadFile = Result<std::unique_ptr<FileReader>> (*)(const DataFiles&, PageFile&);
Result<std::unique_ptr<FileReader>> read_present_format(const DataFiles& files, PageFile& pages);

struct ClosedDirectory {
  std::string path;
  SqliteSettings settings;
  std::function<void()> progress = {};  // called again and again while the work goes on
  ReadFile read_file = read_present_format;
};

struct FileReport {
  std::uint64_t records = 0, hints = 0;       // that are sound
  std::uint64_t damaged = 0;                  // records and hints of which only the key is left
  LostRecords unmarked;                       // those of them that had no damage mark yet
  std::uint64_t bad_pages = 0, bad_rows = 0;  // nobody knows which keys these held
  std::uint64_t uncovered = 0;                // under lost entries whose keys are unknown
  std::uint64_t bytes_before = 0, bytes_after = 0;
  std::string set_aside;  // the path of the old file or its folder, if that is kept

  bool has_forgotten() const { return bad_pages + bad_rows > 0; }
};

struct DirectoryVisitor {
  std::function<void(const HintRow&)> hint;  // all of them come first
  std::function<void(const RecordKey&, const Found&)> record;
  // Before both, with the named values of each directory, or with why it cannot be read. An error
  // ends the reading.
  std::function<Status(const std::vector<Result<NamedValues>>&)> opened = {};
};

// Whether a crash has left a log that is damaged or deleted, so that a store would drop commits
// without a word. Any other trouble is left to the store.
bool has_damaged_log(const ClosedDirectory& directory);

// The range of the run that a store's error names; nullopt: it is about parley.db.
std::optional<RangeNumber> damaged_range(const Error& damage);

// Changes nothing in the directory.
Result<FileReport> read_directory(const ClosedDirectory& directory, const DirectoryVisitor& see);
// The same for several at once, whose records of one key follow each other. It goes on without
// those that cannot be opened, and fails only if none can. The report has the sums of the others.
Result<FileReport> read_directories(std::span<const ClosedDirectory> directories,
                                    const DirectoryVisitor& see);

// Replaces all files by a copy with one run for each range. Damaged, if the copy would have
// forgotten something.
Result<FileReport> compact_directory(const ClosedDirectory& directory);

// It notes in the named values that the directory has forgotten something. Called once or more.
using MarkLoss = std::function<void(NamedValues&, const Uncovered&)>;

// Mends what a store has reported as `damage`, and whatever else keeps it from opening. For a run,
// it rewrites that run's range. For parley.db, it writes a new one that has the same runs. The bad
// files are kept under other names. `reserve` bytes have to stay free.
Result<FileReport> salvage_directory(const ClosedDirectory& directory, const Error& damage,
                                     std::uint64_t reserve, const MarkLoss& mark);

// Leaves only the named values, as `change` leaves them, and the records and hints of the keyspaces
// `kept`, except those for whose key and value `leaves` is true. The old files go into a folder,
// which read_directory() takes.
Result<FileReport> empty_directory(
    const ClosedDirectory& directory, const std::set<KeyspaceNumber>& kept,
    const std::function<void(NamedValues&)>& change,
    const std::function<bool(const RecordKey&, ByteView)>& leaves = nullptr);
// The same for these tokens alone, of which it reads only the ranges. Damaged: parley.db is.
Result<FileReport> set_uncovered_aside(const ClosedDirectory& directory, const Uncovered& uncovered,
                                       const std::set<KeyspaceNumber>& kept,
                                       const std::function<void(NamedValues&)>& change);

}  // namespace parley::storage
