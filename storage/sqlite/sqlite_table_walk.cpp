#include "storage/sqlite/sqlite_table_walk.h"

#include <utility>

#include "storage/sqlite/sqlite_schema.h"

namespace parley::storage {
namespace {

constexpr const char* kRows =
    "SELECT keyspace, token, key, digest FROM records WHERE (keyspace, token, key)>(?1,?2,?3) "
    "ORDER BY keyspace, token, key";

constexpr std::size_t kPageKeyBytes = 64_KiB;
constexpr Duration kPageTime = 5ms;
constexpr std::size_t kRowsBetweenClocks = 16;

KeyView key_at(const Statement& row) {
  return {static_cast<KeyspaceNumber>(row.number(0)), loaded_token(row.number(1)), row.blob(2)};
}

}  // namespace

TableWalk::TableWalk(const Connection& connection, std::optional<RecordKey> after, Pages pages)
    : rows_(connection, kRows),
      trial_(connection, kRows),
      pages_(std::move(pages)),
      last_(std::move(after)) {}

// True: the statement stands at a row. It borrows `lent`.
bool TableWalk::search(Statement& statement, Bytes& lent) const {
  if (!last_) return statement.with(std::int64_t{-1}, std::int64_t{0}, ByteView()).step();
  lent = last_->key;
  const auto keyspace = static_cast<std::int64_t>(last_->keyspace);
  return statement.with(keyspace, stored_token(last_->token), ByteView(lent)).step();
}

bool TableWalk::search_finds(const KeyView& next) {
  Bytes lent;
  const StatementReset reset(trial_);
  return search(trial_, lent) && key_at(trial_) == next;
}

bool TableWalk::is_full(const SurveyPage& page, Instant begun) const {
  return page.size() >= pages_.rows || page.key_bytes() >= kPageKeyBytes ||
         (page.size() % kRowsBetweenClocks == 0 && pages_.now() - begun > kPageTime);
}

SurveyPage TableWalk::next_page() {
  const Instant begun = pages_.now();
  const auto is_new = [this](const KeyView& key) { return !last_ || KeyView(*last_) < key; };
  SurveyPage page;
  bool back_in_order = false;  // with the row before it
  bool all_in_order = true;
  for (bool has_row = keeps_snapshot_ || search(rows_, sought_); has_row; has_row = rows_.step()) {
    const KeyView key = key_at(rows_);
    const bool in_order = page.size() == 0 ? is_new(key) : page.back() < key;
    if (in_order && back_in_order && is_full(page, begun) && is_new(page.back())) {
      last_ = page.back().copy();
      page.keeps_snapshot = keeps_snapshot_ = !all_in_order || !search_finds(key);
      if (!keeps_snapshot_) rows_.reset();
      return page;
    }
    page.add(key, loaded_number(rows_.number(3)));
    back_in_order = in_order;
    all_in_order = all_in_order && in_order;
  }
  page.is_last = true;
  return page;
}

}  // namespace parley::storage
