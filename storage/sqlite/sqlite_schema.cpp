#include "storage/sqlite/sqlite_schema.h"

#include <algorithm>
#include <optional>

#include "storage/disk/file.h"
#include "storage/manifest/manifest_row.h"
#include "storage/salvage/btree_page.h"

namespace parley::storage {
namespace {

// The tables are frozen (tests/unit/storage/open_test.cpp).
constexpr const char* kNamedSql = R"sql(
CREATE TABLE named(
  name BLOB NOT NULL PRIMARY KEY,
  digest INTEGER NOT NULL,
  value BLOB NOT NULL
) STRICT, WITHOUT ROWID;
)sql";

// Every commit that changes records adds a row; `number` is Store::commits(). A new row lies behind
// all others, so that a commit of small records writes one page.
constexpr const char* kJournalSql = R"sql(
CREATE TABLE journal(
  number INTEGER NOT NULL PRIMARY KEY,
  entries BLOB NOT NULL
) STRICT;
)sql";

// See manifest/manifest_row.h.
constexpr const char* kManifestSql = R"sql(
CREATE TABLE manifest(
  range INTEGER NOT NULL PRIMARY KEY,
  digest INTEGER NOT NULL,
  value BLOB NOT NULL
) STRICT;
)sql";

constexpr std::size_t kHeaderBytes = 100;

Bytes read_first_page(const File& file) {
  Bytes page(std::min<std::size_t>(file.size(), kPageBytes), '\0');
  file.read(0, page);
  return page;
}

// The log that an earlier process left is written once more, byte for byte. After a failed fsync
// the kernel takes the pages for clean and gives them to every reader, but they reach the disk only
// if they are written again (Rebello et al., ATC 2020): whatever is appended behind them would be
// lost with the power, acknowledged or not. A cut in between does no harm.
void rewrite_log(const File& log) {
  Bytes part;
  for (std::uint64_t at = 0, size = log.size(); at < size; at += part.size()) {
    part.resize(std::min<std::size_t>(64_KiB, size - at));
    log.read(at, part);
    log.write(at, part);
  }
  log.sync();
}

Error damaged(const std::string& path, const std::string& why) {
  return {ErrorCode::Damaged, path + ": " + why};
}

std::optional<Error> judge_identity(const std::string& path, std::int64_t application,
                                    std::int64_t version) {
  if (application != kApplicationId) {
    return Error{ErrorCode::InvalidArgument, path + ": a database of another program"};
  }
  const std::int64_t format = version & kFormatMask;
  if (format > kSchemaVersion) {
    return Error{ErrorCode::Unsupported, path + ": written by a newer version (format " +
                                             std::to_string(format) + ", this program knows " +
                                             std::to_string(kSchemaVersion) +
                                             "): start that version"};
  }
  if (format < 1) return damaged(path, "format " + std::to_string(version) + " never was");
  return std::nullopt;
}

void create_schema(const Connection& connection) {
  // In rollback mode and in one transaction: the file's own header is complete from the start,
  // and a crash in between leaves an empty file.
  connection.exec("PRAGMA page_size=" + std::to_string(kPageBytes));
  connection.exec("PRAGMA synchronous=FULL");
  connection.exec("BEGIN");  // deferred: the first write fixes whether the file can shrink
  connection.exec("PRAGMA auto_vacuum=INCREMENTAL");
  connection.exec("PRAGMA application_id=" + std::to_string(kApplicationId));
  connection.exec("PRAGMA user_version=" + std::to_string(kSchemaVersion));
  connection.exec(kNamedSql);
  connection.exec(kJournalSql);
  connection.exec(kManifestSql);
  for (RangeNumber range = 0; range < kRanges; ++range) put_manifest_row(connection, {range});
  connection.exec("COMMIT");
}

void set_up(const Connection& connection) {
  sqlite3_busy_timeout(connection.get(), 200);
  sqlite3_db_config(connection.get(), SQLITE_DBCONFIG_DEFENSIVE, 1, nullptr);
  sqlite3_db_config(connection.get(), SQLITE_DBCONFIG_TRUSTED_SCHEMA, 0, nullptr);
  connection.exec("PRAGMA mmap_size=0");
  connection.exec("PRAGMA temp_store=MEMORY");
  // Some distributions have it on: then what the journal gives back is written once more, as zeros.
  connection.exec("PRAGMA secure_delete=OFF");
  connection.exec("PRAGMA cache_size=-8192");  // KiB; more adds nothing over the kernel's cache
  connection.exec("PRAGMA cell_size_check=ON");
  // No connection ever checkpoints by itself: sqlite_checkpoints.h tells when that is safe.
  connection.exec("PRAGMA wal_autocheckpoint=0");
  sqlite3_db_config(connection.get(), SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, nullptr);
}

Result<Connection> open_checked(const std::string& path, const std::string& vfs,
                                Synchronous synchronous, bool fresh) {
  Connection connection(path, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE, vfs);
  if (sqlite3_db_readonly(connection.get(), "main") == 1) {
    return Error{ErrorCode::InvalidArgument, path + ": not writable"};
  }
  set_up(connection);
  if (fresh && connection.number("SELECT count(*) FROM sqlite_schema") == 0) {
    create_schema(connection);
  }
  const std::int64_t version = connection.number("PRAGMA user_version");
  const auto wrong = judge_identity(path, connection.number("PRAGMA application_id"), version);
  if (wrong) return *wrong;
  if ((version & kFormatMask) < kSchemaVersion) return old_file_error(path);
  if (connection.text("PRAGMA journal_mode=WAL") != "wal") {
    return Error{ErrorCode::InvalidArgument, path + ": no write-ahead log on this file system"};
  }
  connection.exec("PRAGMA synchronous=" + std::to_string(static_cast<int>(synchronous)));
  return connection;
}

}  // namespace

Status check_sqlite_version(int version) {
  if (version >= 3'037'000) return Done{};
  return Error{ErrorCode::Unsupported,
               "Parley needs SQLite 3.37 or later, and this program runs with " +
                   std::to_string(version / 1'000'000) + "." +
                   std::to_string(version / 1000 % 1000) +
                   "; nothing was changed: install a newer libsqlite3"};
}

// SQLite replays logs and rewrites headers when it opens a file, so foreign files are refused
// before. Offsets: the database header of SQLite's file format, 1.3.
std::optional<Error> judge_header(const std::string& path, const Bytes& header) {
  if (header.size() < kHeaderBytes || header.substr(0, 16) != Bytes("SQLite format 3\0", 16)) {
    return damaged(path, "not a database");
  }
  return judge_identity(path, number_at(header, 68), number_at(header, 60));
}

std::int64_t format_in(const Bytes& header) {
  return judge_header({}, header) ? 0 : number_at(header, 60) & kFormatMask;
}

bool is_old_file(const Bytes& first_page) {
  const std::int64_t format = format_in(first_page);
  return format > 0 && (format < kSchemaVersion || RawSchema(first_page).root_of("records") != 0);
}

Error old_file_error(const std::string& path) {
  return {ErrorCode::Unsupported,
          path +
              ": has data in the format of a release before 0.4; nothing was changed: start "
              "parleyd on this directory, which migrates it"};
}

Connection create_without_log(const std::string& path, const std::string& vfs) {
  Connection connection(path, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE, vfs);
  set_up(connection);
  connection.exec("PRAGMA journal_mode=MEMORY");
  create_schema(connection);
  return connection;
}

Result<Connection> open_writing(FileSystem& system, const std::string& path, const std::string& vfs,
                                Synchronous synchronous) {
  try {
    const Bytes header = read_first_page(File(system, path, O_RDONLY));
    if (header.empty()) return open_checked(path, vfs, synchronous, true);
    if (is_old_file(header)) return old_file_error(path);
    // A creation that was cut short left a rollback journal: SQLite undoes it when it opens.
    const bool interrupted = system.stat(path + "-journal").st_size > 0;
    const auto wrong = judge_header(path, header);
    if (wrong && !interrupted) return *wrong;
    if (system.stat(path + "-wal").st_size > 0) rewrite_log(File(system, path + "-wal", O_RDWR));
    return open_checked(path, vfs, synchronous, interrupted);
  } catch (const SqliteError& error) {
    return open_error(path, error);
  }
}

Connection open_reading(const std::string& path, const std::string& vfs) {
  Connection connection(path, SQLITE_OPEN_READWRITE, vfs);
  set_up(connection);
  connection.exec("PRAGMA query_only=ON");
  // For the copier. This also opens the log, without which a checkpoint does nothing.
  connection.exec("PRAGMA synchronous=FULL");
  return connection;
}

Error open_error(const std::string& path, const SqliteError& error) {
  if (error.corrupt()) return damaged(path, "damaged: " + error.text);
  // A table or column of this format that is not there.
  if (error.primary() == SQLITE_ERROR) return damaged(path, "damaged: " + error.text);
  if (error.disk_full())
    return {ErrorCode::DiskFull,
            path + ": the disk is full: there is no room even for what starting needs"};
  const bool denied = error.primary() == SQLITE_CANTOPEN || error.primary() == SQLITE_PERM ||
                      error.primary() == SQLITE_READONLY || error.primary() == SQLITE_AUTH;
  if (denied) return {ErrorCode::InvalidArgument, path + ": cannot be opened: " + error.text};
  if (error.busy())
    return {ErrorCode::InvalidArgument, path + ": in use by another process: end that one first"};
  return {ErrorCode::Internal, path + ": " + error.text};
}

}  // namespace parley::storage
