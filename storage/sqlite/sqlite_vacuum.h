// Gives free pages back to the file system, inside a transaction of the caller.
//
// For each page SQLite searches the list of all free ones. So that list has to stay short: whoever
// frees many pages calls this in between, and waits until it has caught up.
#pragma once

#include <cstdint>
#include <functional>

#include "storage/sqlite/sqlite_schema.h"

namespace parley::storage {

// True: more than `max_free_bytes` may be left for another commit. Throws SqliteError.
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
