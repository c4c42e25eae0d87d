// Writes whole records into rows and blobs (row_format.h), inside a transaction of its caller.
// Throws SqliteError.
#pragma once

#include <cstdint>
#include <optional>

#include "storage/sqlite/sqlite_settings.h"
#include "storage/table/table_reader.h"

namespace parley::storage {

class TableWriter {
 public:
  TableWriter(const Connection& connection, Summarize summarize);

  StoredRow get(const KeyView& key) { return lookup_.get(key); }
  // A damaged record has the digest 0, and no value.
  void put(const KeyView& key, std::uint64_t digest, ByteView value);
  void erase(const KeyView& key);
  OldHints& old_hints() { return lookup_.old_hints(); }

 private:
  // nullopt: the key has no row.
  std::optional<Reference> blobs_of(const KeyView& key);
  bool claim_prefix(const KeyView& key);
  void write_row(const KeyView& key, std::uint64_t digest, ByteView value, Reference blobs);
  Bytes summary_of(const KeyView& key, ByteView value) const;
  BlobRef write_blob(const BlobRef& old, ByteView bytes);
  void erase_blob(const BlobRef& blob);

  const Connection& connection_;
  const Summarize summarize_;
  TableLookup lookup_;
  TableCursor cursor_;
  Statement put_plain_, put_, erase_, add_blob_, put_blob_, erase_blob_;
};

}  // namespace parley::storage
