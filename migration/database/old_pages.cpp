#include "migration/database/old_pages.h"

#include <algorithm>
#include <map>

#include "migration/database/old_journal.h"
#include "storage/hints/hint_record.h"
#include "storage/sqlite/sqlite_schema.h"

namespace parley::migration {

// It merges the rows of all pages into their order. A row waits until no later page can have one
// with its token. The rows of `hints` are in another order, so all of the range wait from the
// start.
class OldPages::Cursor final : public storage::EntrySource {
 public:
  Cursor(OldPages& old, storage::RangeNumber range, bool hints)
      : old_(old), range_(range), hints_(hints), pages_(old.record_pages_) {
    if (!hints) return;
    pages_ = {pages_.begin(),
              std::ranges::lower_bound(pages_, RowOrder{0, INT64_MIN}, {}, &Page::first)};
    for (const Page& page : old_.hint_pages_) load(old_.hints_, page);
  }

  const storage::RunEntry* next() override {
    using storage::Condition;
    if (!of_token_.empty()) of_token_.erase(of_token_.begin());
    if (of_token_.empty()) read_next_token();
    if (of_token_.empty()) return nullptr;
    const auto& [key, row] = *of_token_.begin();
    entry_ = {key, row.digest == 0 ? Condition::Damaged : Condition::Sound, row.digest,
              static_cast<std::uint32_t>(row.value ? row.value->size() : 0)};
    return &entry_;
  }
  std::optional<ByteView> value(storage::Detail) override {
    return of_token_.begin()->second.value;
  }

 private:
  // Of two rows with one key, the first in this order counts.
  struct Place {
    RowOrder order;
    bool is_orphan;
    storage::Table table;
    auto operator<=>(const Place&) const = default;
  };

  void load(storage::Table table, const Page& page) {
    if (!page.ranges[range_]) return;
    for (storage::Cell& cell : old_.map_->cells(table, page.number)) {
      const RowOrder order = old_.order_of(table, cell);
      // A failing disk may give a page otherwise than before.
      if (order < page.first || hints_ != (order.first < 0)) continue;
      if (storage::range_of(loaded_token(order.second)) != range_) continue;
      waiting_.emplace(Place{order, page.is_orphan, table}, std::move(cell));
    }
  }

  void read_next_token() {
    for (; !pages_.empty(); pages_ = pages_.subspan(1)) {
      if (!waiting_.empty() && waiting_.begin()->first.order < pages_.front().first) break;
      load(old_.records_, pages_.front());
    }
    if (waiting_.empty()) return;
    const RowOrder order = waiting_.begin()->first.order;
    while (!waiting_.empty() && waiting_.begin()->first.order == order) {
      const auto waiting = waiting_.extract(waiting_.begin());
      const storage::Cell& cell = waiting.mapped();
      Row row = waiting.key().table == old_.hints_ ? old_.hint_of(cell) : old_.record_of(cell);
      storage::RecordKey key{static_cast<storage::KeyspaceNumber>(order.first),
                             loaded_token(order.second), row.key};
      if (!fits_its_token(key)) key.key.clear();
      of_token_.emplace(std::move(key), std::move(row));
    }
  }

  OldPages& old_;
  const storage::RangeNumber range_;
  const bool hints_;
  std::span<const Page> pages_;  // that are not loaded yet
  std::multimap<Place, storage::Cell> waiting_;
  std::map<storage::RecordKey, Row> of_token_;
  storage::RunEntry entry_;
};

OldPages::OldPages(std::vector<storage::TableShape>& shapes, std::int64_t format,
                   bool may_be_dropped)
    : records_(shapes.size()), hints_(records_ + 1), blobs_(records_ + 2) {
  const bool has_blobs = format == 0 || format >= 3;
  shapes.push_back({"records", "iibib", !may_be_dropped, nullptr,
                    [this](const auto& page, auto cells) { see(records_, page, cells); }});
  shapes.push_back({"hints", "biibiiib", !may_be_dropped, nullptr,
                    [this](const auto& page, auto cells) { see(hints_, page, cells); }});
  shapes.push_back({"blobs", "nb", has_blobs && !may_be_dropped, nullptr,
                    [this](const auto& page, auto cells) { blob_pages_.see(page, cells); }});
}

void OldPages::attach(storage::PageMap& map) {
  map_ = &map;
  std::ranges::stable_sort(record_pages_, {}, &Page::first);
  blob_pages_.finish();
}

OldPages::RowOrder OldPages::order_of(storage::Table table, const storage::Cell& cell) const {
  const auto columns = storage::RawRow(cell.local).columns;
  if (table == records_) {
    return {stored_keyspace(static_cast<storage::KeyspaceNumber>(columns[0].number)),
            columns[1].number};
  }
  const NodeId target = NodeId::from_bytes(columns[0].bytes).value_or(NodeId{});
  return {stored_keyspace(storage::hint_record_key({target, {}}).keyspace), columns[2].number};
}

void OldPages::see(storage::Table table, const storage::TablePage& page,
                   std::span<const storage::Cell> cells) {
  Page added{{INT64_MAX, INT64_MAX}, page.number, page.is_orphan};
  for (const storage::Cell& cell : cells) {
    const RowOrder order = order_of(table, cell);
    added.first = std::min(added.first, order);
    added.ranges.set(storage::range_of(loaded_token(order.second)));
  }
  ranges_ |= added.ranges;
  (table == records_ ? record_pages_ : hint_pages_).push_back(added);
}

storage::SourcePtr OldPages::cursor(storage::RangeNumber range, bool hints) {
  return std::make_unique<Cursor>(*this, range, hints);
}

OldPages::Row OldPages::record_of(const storage::Cell& cell) {
  const Bytes bytes = map_->whole_row(cell);
  const auto columns = storage::RawRow(bytes).columns;
  Bytes key(columns[2].bytes), value(columns[4].bytes);
  if (const auto reference = Reference::decode(key, columns[4].bytes)) {
    blob_pages_.append(*map_, blobs_, reference->key_rest, key);
    value = reference->value ? ByteView() : reference->in_row;
    blob_pages_.append(*map_, blobs_, reference->value, value);
  }
  Row out{std::move(key), storage::loaded_number(columns[3].number), std::nullopt};
  if (storage::record_digest(out.key, value) == out.digest) out.value = std::move(value);
  return out;
}

// The stored digest is that of the version set alone.
OldPages::Row OldPages::hint_of(const storage::Cell& cell) {
  const Bytes bytes = map_->whole_row(cell);
  const auto columns = storage::RawRow(bytes).columns;
  const auto target = NodeId::from_bytes(columns[0].bytes);
  const storage::RecordKey key{static_cast<storage::KeyspaceNumber>(columns[1].number), 0,
                               Bytes(columns[3].bytes)};
  const ByteView set = columns[7].bytes;
  Row out{storage::hint_record_key({target.value_or(NodeId{}), key}).key,
          storage::loaded_number(columns[4].number), std::nullopt};
  if (target && storage::record_digest(key.key, set) == out.digest) {
    out.value = storage::hint_record_value({0, {columns[5].number}, columns[6].number != 0}, set);
    out.digest = storage::record_digest(out.key, *out.value);
  }
  return out;
}

}  // namespace parley::migration
