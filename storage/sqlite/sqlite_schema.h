// The database file: its tables, how a connection to it is set up, and what is checked before it
// is trusted (docs/internals/storage.md).
#pragma once

#include <optional>
#include <string>

#include "base/ids.h"
#include "base/result.h"
#include "storage/sqlite/sqlite_settings.h"
#include "storage/sqlite/sqlite_statement.h"

namespace parley::storage {

inline constexpr std::int64_t kApplicationId = 0x5041524c;  // "PARL"
inline constexpr std::int64_t kSchemaVersion = 4;
// The part of `user_version` that a program must know. The rest counts what later versions only
// added, and a program that does not know it may use the file.
inline constexpr std::int64_t kFormatMask = 0xffff;
inline constexpr int kPageBytes = 4096;

// SQLite's integers are signed.
inline std::int64_t stored_number(std::uint64_t value) { return static_cast<std::int64_t>(value); }
inline std::uint64_t loaded_number(std::int64_t value) { return static_cast<std::uint64_t>(value); }

// Unsupported: the library is too old for STRICT tables. CMakeLists.txt asks for the same version.
Status check_sqlite_version(int version = sqlite3_libversion_number());

// The writing connection: creates the file when there is none. What is there is looked at before
// SQLite opens it, so that a file that is not ours stays as it is.
Result<Connection> open_writing(FileSystem& system, const std::string& path, const std::string& vfs,
                                Synchronous synchronous);
// Throws SqliteError.
Connection open_reading(const std::string& path, const std::string& vfs);
// A new database, of which a crash before the last commit leaves nothing useful. Throws
// SqliteError.
Connection create_without_log(const std::string& path, const std::string& vfs);
// What is wrong with a file that begins with these bytes: it is no database, another program's or a
// newer version's.
std::optional<Error> judge_header(const std::string& path, const Bytes& header);
// The format that a header names; 0 if judge_header() finds fault with it.
std::int64_t format_in(const Bytes& header);
// Whether the file has an earlier format, or still the table of one. Nothing here reads such a
// file, and old_file_error() says so.
bool is_old_file(const Bytes& first_page);
Error old_file_error(const std::string& path);

// One clear line, with the code that a caller of open can act on.
Error open_error(const std::string& path, const SqliteError& error);

}  // namespace parley::storage
