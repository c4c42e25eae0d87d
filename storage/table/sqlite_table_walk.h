// Reads the key and the digest of the rows of `records`, a page at a time.
//
// Each page has a transaction of its own, so that checkpoints go on, and begins with a search for
// the end of the page before. A key that has rotted is out of order, and may mislead a search. So a
// page ends only with a row that is in order with both neighbours. And its transaction goes on into
// the next page if it has a row out of order, or if a search for its end goes astray. Should later
// writes make a search go astray, it passes over no row that a read could find.
#pragma once

#include <functional>
#include <optional>

#include "runtime/loop.h"
#include "storage/memtable/survey.h"
#include "storage/table/table_reader.h"

namespace parley::storage {

class TableWalk {
 public:
  struct Pages {
    std::size_t rows = 0;          // of one that is full
    std::function<Instant()> now;  // a slow disk makes pages shorter
  };

  // It begins behind `after`; nullopt: behind the hints. Throws SqliteError, as next_page() does.
  TableWalk(const Connection& connection, std::optional<RecordKey> after, Pages pages);
  // Not after the last one.
  SurveyPage next_page();

 private:
  bool search(TableCursor& cursor) const;
  bool search_finds(const KeyView& next);
  bool is_full(const SurveyPage& page, Instant begun) const;

  TableCursor rows_, trial_;
  const Pages pages_;
  std::optional<RecordKey> last_;  // of the page before
  bool keeps_snapshot_ = false;    // `rows_` still stands at the row behind the page before
};

}  // namespace parley::storage
