// DueIndex: finds records by their due times of expiry or purge (SqliteSettings::due_times), at a
// cost that follows how many are due. Loop only.
//
// A *search* gives, page by page and in no order, each record that is due and has not changed since
// the search began. It may give one twice, or as it was a moment ago. The caller is expected to
// replace or erase what it is given, and tells at the end what it has left. Of the rest, later
// searches need not give anything again, also after a restart. A search of each of the two kinds
// may be open at the same time.
#pragma once

#include <vector>

#include "storage/sqlite/sqlite_settings.h"

namespace parley::storage {

using DueKind = std::int64_t DueTimes::*;

struct DuePage {
  std::vector<ListedRecord> records;  // sound ones, with at least Detail::Summary; may be none
  std::size_t skipped = 0;            // so many others were read
  bool is_last = false;
};

class DueIndex {
 public:
  virtual ~DueIndex() = default;

  // No record is due before it. It may be the time of one that has been replaced.
  virtual std::int64_t earliest(DueKind kind) const = 0;
  // The latest time of a retry among the records that were known at open; 0: none.
  virtual std::int64_t latest_retry() const = 0;

  // A search that was not ended is given up. False: nothing is due, so this one has no pages.
  virtual bool begin_search(DueKind kind, std::int64_t time) = 0;
  // It looks at about `limit` records. `done` comes in a later turn. Until then the search of the
  // other kind may be neither ended nor asked for a page.
  virtual void next_page(DueKind kind, std::size_t limit, std::function<void(DuePage)> done) = 0;
  // After any page, once the caller's updates are committed. `left` is the earliest due time
  // of a record that was given and may still be there.
  virtual void end_search(DueKind kind, std::int64_t left) = 0;

  // It flushes the commits up to this one (Store::commits), so that damage to the journal cannot
  // undo them. True: they have left the journal, or the disk has no room for that. Ask until then.
  virtual bool flush_to(std::uint64_t commit) = 0;
};

}  // namespace parley::storage
