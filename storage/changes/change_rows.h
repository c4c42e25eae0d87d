// How change logs lie in the table `changes(log, start, digest, bytes)`, and how they are read.
//
//   a row:    the chain at its start u32; then entries: fingerprint u64, bytes of the key u32, key
//   the head: keyspace u32, max bytes u64, first offset u64, end offset u64, chain at the end u32
//
// The head is a log's last row, so a commit usually writes one page for both.
#pragma once

#include "storage/changes/change_logs.h"
#include "storage/sqlite/sqlite_statement.h"

namespace parley::storage {

inline constexpr std::int64_t kHeadStart = INT64_MAX;
// A larger row needs an overflow page. Only a long key makes one.
inline constexpr std::size_t kMaxChangeRowBytes = 960;

struct LogHead {
  std::int64_t log = 0;
  std::uint64_t max_bytes = 0;
  std::uint64_t first = 0;  // rows that start before it are deleted
  LogCursor end = {};
  std::uint64_t bytes() const { return end.offset - first; }
};
using LogHeads = std::map<KeyspaceNumber, LogHead>;

struct LogRange {
  std::int64_t log = 0;
  LogCursor from, end;
  Bytes prefix;
};

std::int64_t change_row_digest(std::int64_t start, ByteView bytes);
std::uint32_t chain_term(std::uint64_t seed, ByteView key);  // never 0
// `see` gets key, fingerprint and next cursor of each entry. Returns the cursor after the row.
using SeeEntry = std::function<void(ByteView, std::uint64_t, LogCursor)>;
LogCursor walk_change_row(std::uint64_t start, ByteView bytes, const SeeEntry& see = nullptr);

// Throws SqliteError.
LogPage read_log_page(const Connection& connection, const LogRange& range);

}  // namespace parley::storage
