// The table `hints` of formats 1 and 2, shown as the records that its rows become (hint_record.h).
// Nothing is added to it, and a row goes when its record is written. Throws SqliteError.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "storage/hints/hint_record.h"
#include "storage/sqlite/sqlite_rows.h"

namespace parley::storage {

class OldHints {
 public:
  explicit OldHints(const Connection& connection);

  std::optional<StoredRow> get(const KeyView& key);
  void erase(const KeyView& key);
  // Those of the same target, as Store::list_records.
  std::vector<ListedRecord> list(const KeyView& after, std::size_t limit, std::size_t bytes_limit);
  // Of any target, without rows that have rotted so that erase() would not find them.
  std::vector<ListedRecord> first(std::size_t limit, std::size_t bytes_limit);
  void for_each(const std::function<void(const RecordKey&, const HintShare&)>& see);

 private:
  // Runs `sql` with the columns of the key, and gives `see` each row until that says false.
  void query(const KeyView& key, const char* sql, const std::function<bool(const Statement&)>& see);

  const Connection& connection_;
  const bool was_empty_;  // so it stays
};

}  // namespace parley::storage
