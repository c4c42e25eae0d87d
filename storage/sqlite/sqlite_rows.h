// Rows with a checksum, and the writer's statements. Throws SqliteError.
#pragma once

#include <optional>

#include "storage/sqlite/sqlite_schema.h"
#include "storage/sqlite/sqlite_statement.h"
#include "storage/store.h"

namespace parley::storage {

// A row's value as found: Damaged when a column is not of its type or the checksum fails.
struct StoredRow {
  Found found;
  std::uint64_t digest = 0;  // as stored, also when damaged; 0: known to be damaged
};

StoredRow checked_row(ByteView key, std::uint64_t digest, Bytes value);
// Columns `digest` and `value` of a row that is there.
StoredRow load_row(const Statement& row, int digest_column, int value_column, ByteView key);

void put_named_row(const Connection& connection, ByteView name, ByteView value);

class WriterRows {
 public:
  explicit WriterRows(const Connection& connection);

  // Empty if it is damaged.
  std::optional<Bytes> named(ByteView name);
  void put_named(ByteView name, ByteView value) { put_named_row(connection_, name, value); }

  void append_journal(std::uint64_t number, ByteView entries);
  // The first rows up to and with this number; how many went. None: there are none left.
  std::size_t trim_journal(std::uint64_t to, std::size_t rows_most, std::size_t bytes_most);
  // Takes the entries out of this row if it is large. True if it was.
  bool empty_journal_row(std::uint64_t number);

 private:
  Statement get_named_;
  Statement append_journal_, trim_journal_, empty_journal_row_;
  const Connection& connection_;
};

}  // namespace parley::storage
