// What can be done with a data directory that no store has open: read it, copy it into a smaller
// file, or keep what is readable of a damaged one (docs/internals/storage.md). All calls block.
//
// Errors of each: InvalidArgument (no data directory, not permitted, in use), Unsupported (a newer
// format), Damaged (nothing of the file can be read). Of those that write: DiskFull, which names
// the bytes that are needed. Nothing is changed then.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>

#include "storage/sqlite/sqlite_settings.h"

namespace parley::storage {

using NamedValues = std::map<Bytes, Bytes, std::less<>>;
using TokenOf = Token (*)(ByteView key);

struct ClosedDirectory {
  std::string path;
  SqliteSettings settings;
  TokenOf token_of = nullptr;
  std::function<void()> progress = {};  // called again and again while the work goes on
};

struct FileReport {
  std::uint64_t records = 0, hints = 0;       // that are sound
  std::uint64_t damaged = 0;                  // records and hints of which only the key is left
  std::uint64_t bad_pages = 0, bad_rows = 0;  // nobody knows which keys these held
  std::uint64_t bytes_before = 0, bytes_after = 0;
  std::string set_aside;  // the path of the old file or its folder, if that is kept

  bool has_forgotten() const { return bad_pages + bad_rows > 0; }
};

struct DirectoryVisitor {
  std::function<void(const HintRow&)> hint;  // all of them come first
  std::function<void(const RecordKey&, const Found&)> record;
  std::function<Status(const NamedValues&)> named = {};  // before both; an error ends the reading
};

// Whether a crash has left a log that is damaged, so that a store would drop commits without a
// word. Any other trouble is left to the store.
bool has_damaged_log(const ClosedDirectory& directory);

// Changes nothing in the directory.
Result<FileReport> read_directory(const ClosedDirectory& directory, const DirectoryVisitor& see);

// Replaces the database by a copy in the present format, without free pages. Damaged, if the copy
// would have forgotten something.
Result<FileReport> compact_directory(const ClosedDirectory& directory);

// Replaces the database by a copy of what is readable, and keeps the old one under another name.
// `reserve` bytes have to stay free. `mark` notes in the copy's named values that it has forgotten.
Result<FileReport> salvage_directory(
    const ClosedDirectory& directory, std::uint64_t reserve,
    const std::function<void(NamedValues&, bool may_have_old_rows)>& mark);

// Replaces the database by one with only its named values, as `change` leaves them, and the records
// and hints of the keyspaces `kept`. The old one goes into a folder, which read_directory() takes.
Result<FileReport> empty_directory(const ClosedDirectory& directory,
                                   const std::set<KeyspaceNumber>& kept,
                                   const std::function<void(NamedValues&)>& change);

}  // namespace parley::storage
