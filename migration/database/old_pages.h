// The records and hints in the tables of formats 1 to 3, as far as their pages can be read. Every
// value is checked against its digest. Throws SqliteError.
//
// No checksum covers the keyspace and the token of a row, and a rotten one would lead SQLite's
// search past sound rows. So this reads every page, and sorts the rows itself.
#pragma once

#include <bitset>
#include <utility>

#include "migration/database/old_blobs.h"
#include "storage/run/run_cursor.h"

namespace parley::migration {

class OldPages {
 public:
  // Adds its tables to those of a map that is about to be made, and must outlive that. `format` is
  // 0 if the header is lost. `may_be_dropped`: a migration may have removed the tables.
  OldPages(std::vector<storage::TableShape>& shapes, std::int64_t format, bool may_be_dropped);
  OldPages(const OldPages&) = delete;
  OldPages& operator=(const OldPages&) = delete;
  // Once the map is made, and before all other calls.
  void attach(storage::PageMap& map);

  bool has_rows(storage::RangeNumber range) const { return ranges_[range]; }
  bool has_lost_records() const { return map_->has_hole(records_); }
  // It gives either hints (hint_record.h) or records. A key that has rotted is empty.
  storage::SourcePtr cursor(storage::RangeNumber range, bool hints);

 private:
  class Cursor;
  // The keyspace and the token as `records` has them.
  using RowOrder = std::pair<std::int64_t, std::int64_t>;
  struct Page {
    RowOrder first;
    storage::PageNumber number = 0;
    bool is_orphan = false;
    std::bitset<storage::kRanges> ranges = {};
  };
  struct Row {
    Bytes key;
    std::uint64_t digest = 0;    // 0: a damage mark
    std::optional<Bytes> value;  // nullopt: it does not fit the digest
  };

  RowOrder order_of(storage::Table table, const storage::Cell& cell) const;
  void see(storage::Table table, const storage::TablePage& page,
           std::span<const storage::Cell> cells);
  Row record_of(const storage::Cell& cell);
  Row hint_of(const storage::Cell& cell);

  const storage::Table records_, hints_, blobs_;
  storage::PageMap* map_ = nullptr;
  std::vector<Page> record_pages_, hint_pages_;  // the former by their first rows
  OldBlobs blob_pages_;
  std::bitset<storage::kRanges> ranges_;
};

}  // namespace parley::migration
