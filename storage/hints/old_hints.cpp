#include "storage/hints/old_hints.h"

#include <utility>

namespace parley::storage {
namespace {

// The columns are those of the table: target, keyspace, token, key, digest, created, sole, value.
RecordKey old_hint_key(const Statement& row) {
  return hint_record_key({NodeId::from_bytes(row.blob(0)).value_or(NodeId{}),
                          {static_cast<KeyspaceNumber>(row.number(1)), loaded_token(row.number(2)),
                           Bytes(row.blob(3))}});
}

ListedRecord old_hint(const Statement& row) {
  ListedRecord out{old_hint_key(row), load_row(row, 4, 7, row.blob(3)).found};
  if (out.found.condition != Condition::Sound) return out;
  out.found.value = hint_record_value({0, {row.number(5)}, row.number(6) != 0}, out.found.value);
  out.found.digest = record_digest(out.key.key, out.found.value);
  return out;
}

}  // namespace

OldHints::OldHints(const Connection& connection)
    : connection_(connection),
      was_empty_(connection.number("SELECT EXISTS(SELECT digest FROM hints NOT INDEXED)") == 0) {}

void OldHints::query(const KeyView& key, const char* sql,
                     const std::function<bool(const Statement&)>& see) {
  const auto hint = was_empty_ ? std::nullopt : hint_key_of(key);
  if (!hint) return;
  Statement rows(connection_, sql);
  rows.with(hint->target.view(), std::int64_t{hint->record.keyspace}, stored_token(key.token),
            ByteView(hint->record.key));
  while (rows.step() && see(rows)) {
  }
}

std::optional<StoredRow> OldHints::get(const KeyView& key) {
  std::optional<StoredRow> out;
  query(key, "SELECT * FROM hints WHERE (target, keyspace, token, key)=(?1,?2,?3,?4)",
        [&out](const Statement& row) {
          out = {old_hint(row).found};
          out->digest = out->found.digest;
          return false;
        });
  return out;
}

void OldHints::erase(const KeyView& key) {
  query(key, "DELETE FROM hints WHERE (target, keyspace, token, key)=(?1,?2,?3,?4)", {});
}

std::vector<ListedRecord> OldHints::list(const KeyView& after, std::size_t limit,
                                         std::size_t bytes_limit) {
  std::vector<ListedRecord> out;
  std::size_t bytes = 0;
  query(after,
        "SELECT * FROM hints WHERE target=?1 AND (keyspace, token, key)>(?2,?3,?4) "
        "ORDER BY keyspace, token, key",
        [&](const Statement& row) {
          bytes += out.emplace_back(old_hint(row)).found.value.size();
          return out.size() < limit && bytes < bytes_limit;
        });
  return out;
}

std::vector<ListedRecord> OldHints::first(std::size_t limit, std::size_t bytes_limit) {
  std::vector<ListedRecord> out;
  if (was_empty_) return out;
  Statement rows(connection_, "SELECT * FROM hints");
  for (std::size_t bytes = 0; out.size() < limit && bytes < bytes_limit && rows.step();) {
    if (get(old_hint_key(rows))) bytes += out.emplace_back(old_hint(rows)).found.value.size();
  }
  return out;
}

void OldHints::for_each(const std::function<void(const RecordKey&, const HintShare&)>& see) {
  if (was_empty_) return;
  Statement rows(connection_,
                 "SELECT target, keyspace, token, key, length(value), created, sole FROM hints");
  while (rows.step()) {
    see(old_hint_key(rows), {loaded_number(rows.number(4)), {rows.number(5)}, rows.number(6) != 0});
  }
}

}  // namespace parley::storage
