// The writer's statements: rows of the tables as values. Throws SqliteError.
#pragma once

#include <optional>

#include "storage/hint_ledger.h"
#include "storage/memtable/record_version.h"
#include "storage/sqlite/sqlite_schema.h"
#include "storage/sqlite/sqlite_statement.h"
#include "storage/store.h"

namespace parley::storage {

// A row's value as found: Damaged when a column is not of its type or the checksum fails.
struct StoredRow {
  Found found;
  std::uint64_t digest = 0;  // as stored, also when damaged; 0: known to be damaged
};

// Columns `digest` and `value` of a row that is there.
StoredRow load_row(const Statement& row, int digest_column, int value_column, ByteView key);

inline constexpr const char* kGetRecord =
    "SELECT digest, value FROM records WHERE keyspace=?1 AND token=?2 AND key=?3";
// `get` is that statement.
StoredRow get_record(Statement& get, const RecordKey& key);

struct StoredHint {
  StoredRow row;
  HintShare share;
};

class WriterRows {
 public:
  explicit WriterRows(const Connection& connection);

  StoredRow record(const RecordKey& key);
  void put_record(const KeyView& key, std::uint64_t digest, ByteView value);
  void mark_record(const RecordKey& key);
  void erase_record(const KeyView& key);
  // Of the file, for new records.
  std::uint64_t reusable_bytes();
  // To the file, although it is the same: this connection's pages are sound, the file's are not.
  void rewrite_record(const RecordKey& key, const StoredRow& row);

  std::optional<StoredHint> hint(const HintKey& key);
  void put_hint(const HintKey& key, std::uint64_t digest, const HintShare& share, ByteView value);
  void mark_hint(const HintKey& key);
  void rewrite_hint(const HintKey& key, const StoredHint& hint);
  void erase_hint(const HintKey& key);
  struct Droppable {
    HintKey key;
    HintShare share;
  };
  // Hints that are not sole, in key order after `after`; of all targets if nullopt.
  std::vector<Droppable> droppable(const std::optional<NodeId>& target,
                                   const std::optional<HintKey>& after, std::size_t limit);

  std::optional<Bytes> named(ByteView name);
  void put_named(ByteView name, ByteView value);

  void append_journal(std::uint64_t number, ByteView entries);
  // The first rows up to and with this number; how many went. None: there are none left.
  std::size_t trim_journal(std::uint64_t to, std::size_t rows_most, std::size_t bytes_most);

 private:
  Statement get_record_, put_record_, mark_record_, erase_record_, reusable_;
  Statement get_hint_, put_hint_, mark_hint_, erase_hint_, droppable_;
  Statement get_named_, put_named_;
  Statement append_journal_, trim_journal_;
  const Connection& connection_;
};

}  // namespace parley::storage
