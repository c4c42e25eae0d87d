// Two ways to give the free pages of parley.db back to the file system. Both throw SqliteError.
//
// An incremental vacuum goes in short steps, but for each page SQLite searches the list of all free
// ones. VACUUM copies the used pages in one commit, and does not look at the free ones.
#pragma once

#include <cstdint>
#include <functional>

#include "storage/sqlite/sqlite_schema.h"

namespace parley::storage {

// The caller has no transaction. A file that is still being migrated is left alone.
inline void vacuum_if_mostly_free(const Connection& connection) {
  constexpr std::uint64_t kMinFreeBytes = 512_KiB, kMaxCopiedBytes = 4_MiB;
  const auto free = loaded_number(connection.number("PRAGMA freelist_count")) * kPageBytes;
  const auto used = loaded_number(connection.number("PRAGMA page_count")) * kPageBytes - free;
  if (used > kMaxCopiedBytes || free < kMinFreeBytes + 4 * used) return;
  if (connection.number("SELECT count(*) FROM sqlite_schema WHERE name='records'") > 0) return;
  if (connection.number("PRAGMA auto_vacuum") != 0) connection.exec("VACUUM");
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
