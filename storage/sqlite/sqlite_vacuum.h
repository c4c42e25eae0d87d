// Two ways to give the free pages of parley.db back to the file system. Both throw SqliteError.
//
// An incremental vacuum goes in short steps, but for each page SQLite searches the list of all free
// ones. VACUUM copies the used pages in one commit, and does not look at the free ones.
#pragma once

#include <cstdint>
#include <functional>

#include "storage/sqlite/sqlite_schema.h"

namespace parley::storage {

// The caller has no transaction.
inline void vacuum_if_mostly_free(const Connection& connection) {
  constexpr std::uint64_t kMinFreeBytes = 512_KiB, kMaxCopiedBytes = 4_MiB;
  const auto free = loaded_number(connection.number("PRAGMA freelist_count")) * kPageBytes;
  const auto used = loaded_number(connection.number("PRAGMA page_count")) * kPageBytes - free;
  if (used > kMaxCopiedBytes || free < kMinFreeBytes + 4 * used) return;
  if (connection.number("PRAGMA auto_vacuum") != 0) connection.exec("VACUUM");
}

enum class Rewritten : std::uint8_t { Yes, TooLarge, NotYet };

// Writes the file anew and empties its log, since both still have the bytes of deleted rows. That
// takes memory and room for the used pages, and commits wait for it. The caller has no transaction,
// and no other checkpoint is under way.
inline Rewritten rewrite_database(const Connection& connection, std::uint64_t max_bytes) {
  const auto used =
      connection.number("PRAGMA page_count") - connection.number("PRAGMA freelist_count");
  if (loaded_number(used) * kPageBytes > max_bytes) return Rewritten::TooLarge;
  connection.exec("VACUUM");
  const int code = sqlite3_wal_checkpoint_v2(connection.get(), "main", SQLITE_CHECKPOINT_TRUNCATE,
                                             nullptr, nullptr);
  if (code != SQLITE_OK && !SqliteError{code, {}}.busy()) connection.fail(code);
  return code == SQLITE_OK ? Rewritten::Yes : Rewritten::NotYet;
}

// The caller has a transaction. True: more than `max_free_bytes` may be left for another commit.
inline bool vacuum_some(const Connection& connection, std::uint64_t max_free_bytes,
                        const std::function<bool()>& is_late) {
  constexpr int kMaxCalls = 32;
  for (int calls = 1;; ++calls) {
    const auto free = loaded_number(connection.number("PRAGMA freelist_count")) * kPageBytes;
    if (free <= max_free_bytes || connection.number("PRAGMA auto_vacuum") == 0) return false;
    connection.exec("PRAGMA incremental_vacuum(16)");
    if (calls == kMaxCalls || is_late()) return true;
  }
}

}  // namespace parley::storage
