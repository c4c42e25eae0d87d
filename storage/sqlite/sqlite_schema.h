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

// SQLite integers are signed: with the top bit flipped their order is that of the tokens.
inline std::int64_t stored_token(Token token) {
  return static_cast<std::int64_t>(token ^ (Token{1} << 63));
}
inline Token loaded_token(std::int64_t stored) {
  return static_cast<Token>(stored) ^ (Token{1} << 63);
}
// Those of hints are negative, so they lie before all records.
inline std::int64_t stored_keyspace(KeyspaceNumber keyspace) {
  return static_cast<std::int32_t>(keyspace);
}
inline std::int64_t stored_number(std::uint64_t value) { return static_cast<std::int64_t>(value); }
inline std::uint64_t loaded_number(std::int64_t value) { return static_cast<std::uint64_t>(value); }

// Unsupported: the library is too old for STRICT tables. CMakeLists.txt asks for the same version.
Status check_sqlite_version(int version = sqlite3_libversion_number());

// The writing connection: creates the file when there is none. What is there is looked at before
// SQLite opens it, so that a file that is not ours stays as it is.
Result<Connection> open_writing(FileSystem& system, const std::string& path, const std::string& vfs,
                                Synchronous synchronous, const Logger& log = {});
// Throws SqliteError.
Connection open_reading(const std::string& path, const std::string& vfs);
// A new database, of which a crash before the last commit leaves nothing useful. Throws
// SqliteError.
Connection create_without_log(const std::string& path, const std::string& vfs);
// What is wrong with a file that begins with these bytes.
std::optional<Error> judge_header(const std::string& path, const Bytes& header);

// One clear line, with the code that a caller of open can act on.
Error open_error(const std::string& path, const SqliteError& error);

}  // namespace parley::storage
