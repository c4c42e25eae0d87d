// The writer's work for a migration: it takes the old table out of parley.db, and gives the pages
// back if the file can shrink. Throws SqliteError.
//
// A step runs inside a transaction, and ends soon after `is_late`. Its progress is a value, so a
// step that was rolled back can be taken again.
#pragma once

#include <optional>
#include <vector>

#include "storage/old_table/row_reader.h"
#include "storage/run/range.h"
#include "storage/write_request.h"

namespace parley::storage {

// Deletes the rows of a range with their blobs. Those that rot hides from a search stay.
class RowDeletion {
 public:
  RowDeletion(RangeNumber range, std::vector<Section> sections)
      : range_(range), sections_(std::move(sections)) {}

  void step(const Connection& connection, const IsLate& is_late);
  bool is_done() const { return sections_.empty(); }
  // Of the deleted blobs that may have shared their pages.
  std::int64_t gap_bytes() const { return gap_bytes_; }

 private:
  RangeNumber range_;
  std::vector<Section> sections_;  // the last one comes next
  std::optional<RecordKey> after_;
  std::int64_t gap_bytes_ = 0;
};

// Blobs lie in the order of their arrival, so those of one range leave gaps in all pages. SQLite
// merges only pages that are two thirds empty, and the gaps can grow to a third of the data. This
// pass closes them, by deleting blobs and inserting them again under the same ids.
class BlobPacking {
 public:
  void step(const Connection& connection, const IsLate& is_late);
  bool is_done() const { return is_done_; }

 private:
  std::int64_t after_ = 0;
  bool is_done_ = false;
};

// When the rows of all ranges are deleted.
void drop_old_tables(const Connection& connection);

// Outside a transaction: writes the file anew as one that can shrink.
void make_shrinkable(const Connection& connection);

}  // namespace parley::storage
