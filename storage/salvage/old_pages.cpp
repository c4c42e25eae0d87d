#include "storage/salvage/old_pages.h"

#include <algorithm>
#include <span>

#include "storage/hints/hint_record.h"
#include "storage/sqlite/sqlite_schema.h"

namespace parley::storage {
namespace {

Found found_in_old_page(ByteView key, std::int64_t digest, Bytes value) {
  if (record_digest(key, value) != loaded_number(digest)) return {Condition::Damaged, {}, 0};
  return {Condition::Sound, std::move(value), loaded_number(digest)};
}

}  // namespace

// It merges the rows of all pages into their order. A row waits until no later page can have one
// with its token. The rows of `hints` are in another order, so all of the range wait from the
// start.
class OldPages::Cursor final : public EntrySource {
 public:
  Cursor(OldPages& old, RangeNumber range, bool hints)
      : old_(old), range_(range), hints_(hints), pages_(old.map_.pages(Table::Records)) {
    if (!hints) return;
    pages_ = {pages_.begin(),
              std::ranges::lower_bound(pages_, RowOrder{0, INT64_MIN}, {}, &TablePage::first)};
    for (const TablePage& page : old_.map_.pages(Table::Hints)) load(Table::Hints, page);
  }

  const RunEntry* next() override {
    if (!of_token_.empty()) of_token_.erase(of_token_.begin());
    if (of_token_.empty()) read_next_token();
    if (of_token_.empty()) return nullptr;
    const auto& [key, found] = *of_token_.begin();
    entry_ = {key, found.condition, found.digest};
    return &entry_;
  }
  std::optional<ByteView> value(Detail) override { return of_token_.begin()->second.value; }

 private:
  // Of two rows with one key, the first in this order counts.
  struct Place {
    RowOrder order;
    bool is_orphan;
    Table table;
    auto operator<=>(const Place&) const = default;
  };

  void load(Table table, const TablePage& page) {
    if (!page.ranges[range_]) return;
    for (Cell& cell : old_.map_.cells(table, page.number)) {
      const RowOrder order = order_of(table, cell);
      // A failing disk may give a page otherwise than before.
      if (order < page.first || hints_ != (order.first < 0)) continue;
      if (range_of(loaded_token(order.second)) != range_) continue;
      waiting_.emplace(Place{order, page.is_orphan, table}, std::move(cell));
    }
  }

  void read_next_token() {
    for (; !pages_.empty(); pages_ = pages_.subspan(1)) {
      if (!waiting_.empty() && waiting_.begin()->first.order < pages_.front().first) break;
      load(Table::Records, pages_.front());
    }
    if (waiting_.empty()) return;
    const RowOrder order = waiting_.begin()->first.order;
    while (!waiting_.empty() && waiting_.begin()->first.order == order) {
      const auto row = waiting_.extract(waiting_.begin());
      const Cell& cell = row.mapped();
      ListedRecord one =
          row.key().table == Table::Hints ? old_.hint_of(cell) : old_.record_of(cell);
      one.key.keyspace = static_cast<KeyspaceNumber>(order.first);
      one.key.token = loaded_token(order.second);
      of_token_.emplace(std::move(one.key), std::move(one.found));
    }
  }

  OldPages& old_;
  const RangeNumber range_;
  const bool hints_;
  std::span<const TablePage> pages_;  // that are not loaded yet
  std::multimap<Place, Cell> waiting_;
  std::map<RecordKey, Found> of_token_;
  RunEntry entry_;
};

OldPages::OldPages(PageMap& map) : map_(map) {
  for (const TablePage& page : map_.pages(Table::Blobs)) {
    blobs_[page.is_orphan ? 1 : 0].push_back(page);
  }
  for (const Table table : {Table::Records, Table::Hints}) {
    for (const TablePage& page : map_.pages(table)) ranges_ |= page.ranges;
  }
}

SourcePtr OldPages::cursor(RangeNumber range, bool hints) {
  return std::make_unique<Cursor>(*this, range, hints);
}

void OldPages::append_blob(const BlobRef& blob, Bytes& out) {
  for (std::int64_t id = blob.id; id < blob.id + blob.rows(); ++id) {
    for (const auto& pages : blobs_) {
      const auto behind = std::ranges::upper_bound(pages, RowOrder{0, id}, {}, &TablePage::first);
      if (behind == pages.begin()) continue;
      const auto cells = map_.cells(Table::Blobs, std::prev(behind)->number);
      const auto cell = std::ranges::find(cells, id, &Cell::rowid);
      if (cell == cells.end()) continue;
      out += RawRow(map_.whole_row(*cell)).columns[1].bytes;
      break;
    }
  }
}

ListedRecord OldPages::record_of(const Cell& cell) {
  const Bytes bytes = map_.whole_row(cell);
  const auto columns = RawRow(bytes).columns;
  Bytes key(columns[2].bytes), value(columns[4].bytes);
  if (const auto reference = Reference::decode(key, columns[4].bytes)) {
    append_blob(reference->key_rest, key);
    value = reference->value ? ByteView() : reference->in_row;
    append_blob(reference->value, value);
  }
  Found found = found_in_old_page(key, columns[3].number, std::move(value));
  return {{.key = std::move(key)}, std::move(found)};
}

ListedRecord OldPages::hint_of(const Cell& cell) {
  const Bytes bytes = map_.whole_row(cell);
  const auto columns = RawRow(bytes).columns;
  const auto target = NodeId::from_bytes(columns[0].bytes);
  const RecordKey key{static_cast<KeyspaceNumber>(columns[1].number), 0, Bytes(columns[3].bytes)};
  const ByteView set = columns[7].bytes;
  ListedRecord hint{hint_record_key({target.value_or(NodeId{}), key}), {Condition::Damaged, {}, 0}};
  if (target && record_digest(key.key, set) == loaded_number(columns[4].number)) {
    const Bytes value = hint_record_value({0, {columns[5].number}, columns[6].number != 0}, set);
    hint.found = {Condition::Sound, value, record_digest(hint.key.key, value)};
  }
  return hint;
}

}  // namespace parley::storage
