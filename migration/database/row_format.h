// How a record lies in the table `records` of format 3. Pure.
//
// SQLite gives a row of over 1,000 bytes a page of its own, and a search reads all of each such row
// that it passes. So no row is that large. A large value, and the rest of a long key, are in the
// table `blobs`, and the column `value` holds a *reference* to them:
//
//   0xff, the key's rest (id u64, bytes u32), the value (id u64, bytes u32), check u32 of these,
//   check u32 of what follows, then the value if its id is 0, and otherwise its summary or nothing
//
// A check is the lower half of record_digest() with the key of the row. Any other record has its
// value in that column, as all records of formats 1 and 2 have.
//
// A key is cut to its prefix only while no other key with its token begins with that prefix. So the
// rows are in the order of their whole keys.
#pragma once

#include <cstdint>
#include <optional>

#include "storage/store.h"

namespace parley::migration {

// The named value of a file that was on its way from format 1 or 2 to 3. Nothing needs it.
inline constexpr const char* kMigrationName = "migration";

// SQLite's integers are signed: with the top bit flipped their order is that of the tokens.
inline std::int64_t stored_token(Token token) {
  return static_cast<std::int64_t>(token ^ (Token{1} << 63));
}
inline Token loaded_token(std::int64_t stored) {
  return static_cast<Token>(stored) ^ (Token{1} << 63);
}
// Those of hints are negative, so they lie before all records.
inline std::int64_t stored_keyspace(storage::KeyspaceNumber keyspace) {
  return static_cast<std::int32_t>(keyspace);
}

inline constexpr std::size_t kKeyPrefixBytes = 256;
inline constexpr std::size_t kMaxRowKeyBytes = 320;
inline constexpr std::size_t kMaxRowValueBytes = 640;

struct BlobRef {
  std::int64_t id = 0;  // 0: none
  std::uint32_t bytes = 0;

  explicit operator bool() const { return id != 0; }
  // A row of over half a page may leave the rest of that page empty. So a blob of up to two pages
  // is cut into equal parts of at most a third of one, in rows with consecutive ids.
  std::uint32_t rows() const { return bytes > 8192 ? 1 : (bytes + 1349) / 1350; }
};

struct Reference {
  BlobRef key_rest, value;
  ByteView in_row;

  // nullopt: the column holds a value, or has rotted. An `in_row` that has rotted is left empty.
  static std::optional<Reference> decode(ByteView row_key, ByteView column);
};

}  // namespace parley::migration
