// The record and the hints of keys in one database, as a start would find them. It goes by
// docs/internals/storage.md, and shares no decoding of rows or entries with the store that is
// judged.
#pragma once

#include <map>
#include <string>

#include "storage/memtable/fold_marks.h"
#include "storage/sqlite/sqlite_statement.h"
#include "tests/sim/truth/truth.h"

namespace parley::sim {

class DiskReader {
 public:
  // Throws storage::SqliteError, as read() does.
  explicit DiskReader(const std::string& path);

  Result<DurableCopy> read(const std::string& key);
  // The next read finds what is in the file then, also where no log tells of a change (rot).
  void forget_pages() { sqlite3_db_release_memory(connection_.get()); }

 private:
  // By the target of the hint; empty: the record. A damaged one keeps its digest.
  using Copies = std::map<Bytes, storage::Found>;
  Copies in_table(std::uint32_t wanted, ByteView key);
  Copies in_journal(std::uint32_t wanted, ByteView key);
  Bytes blob_at(ByteReader& reference);
  storage::FoldMarks marks();

  const storage::Connection connection_;
  storage::Statement journal_, marks_, rows_, blob_;
};

}  // namespace parley::sim
