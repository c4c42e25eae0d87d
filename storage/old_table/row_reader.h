// Reads the rows of the old tables `records` and `hints`, a page of them at a time, inside a
// transaction of its caller. Throws SqliteError.
//
// No checksum covers a row's keyspace and token. If they have rotted, the row is out of order, and
// can lead SQLite's search past any number of sound rows, which a migration would then lose. So a
// scan begins with several rows that are in order and before the wanted ones, and ends with as many
// behind them. It sorts what it finds in between. Only the rotten row itself may be missed.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "storage/hints/hint_record.h"
#include "storage/old_table/row_format.h"
#include "storage/sqlite/sqlite_statement.h"

namespace parley::storage {

// Rows that lie together in the order of their record keys: a keyspace of `records`, or the rows of
// `hints` for one target and keyspace.
struct Section {
  KeyspaceNumber keyspace = 0;  // of the record keys
  Bytes target;                 // empty in `records`
  std::int64_t stored_keyspace = 0;
  auto operator<=>(const Section&) const = default;
};

// A row as the record that it stands for, in the case of a hint as in hint_record.h.
struct OldRow {
  std::uint64_t digest = 0;  // 0: it is known to be damaged
  std::uint32_t value_bytes = 0;
  BlobRef key_rest, blob;
  std::optional<Bytes> in_row;  // the value, or the summary of its blob; nullopt: left unread
};

struct RowPage {
  struct Limits {
    std::size_t rows = 1;
    std::size_t value_bytes = 0;  // a larger value in a row of format 1 or 2 may be left unread
  };
  std::map<RecordKey, OldRow> rows;
  bool has_more = false;  // there may be rows behind its last one
};

class RowReader {
 public:
  explicit RowReader(const Connection& connection);

  std::vector<Section> sections();  // in order
  // The first rows that any of the sections has in the interval.
  RowPage page(std::span<const Section> sections, const KeyInterval& interval,
               const RowPage::Limits& limits);
  std::optional<OldRow> find(std::span<const Section> sections, const KeyView& key);
  // If a part is missing, the record fails its checksum.
  void append_blob(const BlobRef& blob, Bytes& out);

 private:
  struct Statements {
    Statements(const Connection& connection, bool of_hints);
    Statement forward, backward;
  };
  // Where a row lies, seen from the wanted ones.
  enum class Side : std::uint8_t { Before, Among, Behind };
  // It may be shown a row several times.
  using Visit = std::function<Side(const Statement& row)>;
  struct RowKey;

  Statements& statements_of(const Section& section) {
    return section.target.empty() ? records_ : hints_;
  }
  static void seek(Statements& table, const RowKey& from, std::size_t value_bytes,
                   const Visit& visit);
  static void scan(Statements& table, const RowKey& from, std::size_t value_bytes,
                   const Visit& visit);
  // `visit` is shown only the rows of the section.
  void scan(const Section& section, const KeyView& from, std::size_t value_bytes,
            const std::function<Side(const KeyView&, const Statement&)>& visit);
  KeyView key_of(const Section& section, const Statement& row);  // valid until either moves on

  const Connection& connection_;
  Statements records_, hints_;
  std::optional<Statement> blob_;  // a file of format 1 or 2 has no blobs
  Bytes key_;
};

bool has_table(const Connection& connection, const std::string& name);
// Of the pages that are not free.
std::uint64_t used_bytes_of(const Connection& connection);

}  // namespace parley::storage
