#include "storage/table/sqlite_table_walk.h"

#include <utility>

namespace parley::storage {
namespace {

constexpr std::size_t kPageKeyBytes = 64_KiB;
constexpr Duration kPageTime = 5ms;
constexpr std::size_t kRowsBetweenClocks = 16;

// The table has the hints first.
bool is_stored_before(const KeyView& one, const KeyView& other) {
  if (one.keyspace == other.keyspace) return one < other;
  return stored_keyspace(one.keyspace) < stored_keyspace(other.keyspace);
}

}  // namespace

TableWalk::TableWalk(const Connection& connection, std::optional<RecordKey> after, Pages pages)
    : rows_(connection, TableCursor::Columns::Keys),
      trial_(connection, TableCursor::Columns::Keys),
      pages_(std::move(pages)),
      last_(std::move(after)) {}

// True: the cursor stands at a row.
bool TableWalk::search(TableCursor& cursor) const {
  return cursor.seek_after(last_ ? KeyView(*last_) : KeyView(0, 0, {}));
}

bool TableWalk::search_finds(const KeyView& next) {
  const ClosesRow closes(trial_);
  return search(trial_) && trial_.key() == next;
}

bool TableWalk::is_full(const SurveyPage& page, Instant begun) const {
  return page.size() >= pages_.rows || page.key_bytes() >= kPageKeyBytes ||
         (page.size() % kRowsBetweenClocks == 0 && pages_.now() - begun > kPageTime);
}

SurveyPage TableWalk::next_page() {
  const Instant begun = pages_.now();
  const auto is_new = [this](const KeyView& key) {
    return !last_ || is_stored_before(*last_, key);
  };
  SurveyPage page;
  bool back_in_order = false;  // with the row before it
  bool all_in_order = true;
  for (bool has_row = keeps_snapshot_ || search(rows_); has_row; has_row = rows_.next()) {
    const KeyView key = rows_.key();
    const bool in_order = page.size() == 0 ? is_new(key) : is_stored_before(page.back(), key);
    if (in_order && back_in_order && is_full(page, begun) && is_new(page.back())) {
      last_ = page.back().copy();
      page.keeps_snapshot = keeps_snapshot_ = !all_in_order || !search_finds(key);
      if (!keeps_snapshot_) rows_.close();
      return page;
    }
    page.add(key, rows_.digest());
    back_in_order = in_order;
    all_in_order = all_in_order && in_order;
  }
  page.is_last = true;
  return page;
}

}  // namespace parley::storage
