// The records and hints in the tables of formats 1 to 3, as far as their pages can be read. Every
// value is checked against its digest. Throws SqliteError.
#pragma once

#include "storage/old_table/row_format.h"
#include "storage/run/run_cursor.h"
#include "storage/salvage/page_map.h"

namespace parley::storage {

class OldPages {
 public:
  explicit OldPages(PageMap& map);

  bool has_rows(RangeNumber range) const { return ranges_[range]; }
  // It gives either hints (hint_record.h) or records. A key may have rotted.
  SourcePtr cursor(RangeNumber range, bool hints);

 private:
  class Cursor;

  void append_blob(const BlobRef& blob, Bytes& out);
  ListedRecord record_of(const Cell& cell);
  ListedRecord hint_of(const Cell& cell);

  PageMap& map_;
  std::bitset<kRanges> ranges_;
  std::array<std::vector<TablePage>, 2> blobs_;  // in the tree, and orphans
};

}  // namespace parley::storage
