// Finds the rows of the table `blobs` of format 3 by their ids. Throws SqliteError.
//
// No checksum covers an id, and a rotten one must not hide the sound rows around it. So the pages
// whose ids are out of order are kept apart, and searched only for what the others lack.
#pragma once

#include <vector>

#include "migration/database/row_format.h"
#include "storage/salvage/page_map.h"

namespace parley::migration {

class OldBlobs {
 public:
  // As TableShape::see, and then once finish().
  void see(const storage::TablePage& page, std::span<const storage::Cell> cells);
  void finish();

  // If a part is missing, the record fails its checksum.
  void append(storage::PageMap& map, storage::Table table, const BlobRef& blob, Bytes& out) const;

 private:
  struct Page {
    std::int64_t first = 0, last = 0;  // the least and the greatest id
    storage::PageNumber number = 0;
    bool is_in_order = true;
  };

  // Those that may have the id, the likeliest first.
  std::vector<storage::PageNumber> pages_for(std::int64_t id) const;

  std::vector<Page> in_tree_, out_of_order_, orphans_;
};

}  // namespace parley::migration
