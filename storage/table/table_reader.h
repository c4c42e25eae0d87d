// Reads whole records out of their rows and blobs (row_format.h). Throws SqliteError.
#pragma once

#include <cstdint>
#include <optional>

#include "storage/hints/old_hints.h"
#include "storage/memtable/record_version.h"
#include "storage/sqlite/sqlite_rows.h"
#include "storage/table/row_format.h"

namespace parley::storage {

// A statement that stands at a row of `records`. It holds a snapshot until close().
class TableRow {
 public:
  // Valid until it moves on.
  KeyView key() const { return key_; }
  std::uint64_t digest() const;
  const std::optional<Reference>& reference() const { return reference_; }
  std::size_t value_bytes() const;
  // A value that is not read is not checked either.
  StoredRow load(Detail detail = Detail::Value);
  void close() { rows_.reset(); }

 protected:
  // The columns of `sql` are keyspace, token, key, digest and value; its parameters the first
  // three.
  TableRow(const Connection& connection, const char* sql);
  bool first(const KeyView& sought);
  bool step();

 private:
  void append_blob(const BlobRef& blob, Bytes& out);

  Statement rows_, blob_;
  Bytes sought_, long_key_;
  KeyView key_{0, 0, {}};
  std::optional<Reference> reference_;
};

class ClosesRow {
 public:
  explicit ClosesRow(TableRow& row) : row_(row) {}
  ~ClosesRow() { row_.close(); }
  ClosesRow(const ClosesRow&) = delete;
  ClosesRow& operator=(const ClosesRow&) = delete;

 private:
  TableRow& row_;
};

// Goes through the rows in their order: those of hints, then those of each keyspace.
class TableCursor : public TableRow {
 public:
  // Keys: only key() and digest() may be asked, and no value of an older format is read.
  enum class Columns : std::uint8_t { Keys, All };
  TableCursor(const Connection& connection, Columns columns);

  // Each is true if it stands at a row then.
  bool seek_after(const KeyView& key);
  // The first row with this token whose key begins with these kKeyPrefixBytes.
  bool seek_prefix(const KeyView& prefix);
  bool next() { return step(); }
};

// Finds the row of one key.
class TableLookup : public TableRow {
 public:
  explicit TableLookup(const Connection& connection);
  bool find(const KeyView& key);
  // Finds, loads and closes. It also knows hints that are not migrated yet.
  StoredRow get(const KeyView& key);
  OldHints& old_hints() { return old_hints_; }

 private:
  OldHints old_hints_;
};

}  // namespace parley::storage
