#include "storage/salvage/page_map.h"

#include <algorithm>
#include <set>

#include "storage/hints/hint_record.h"
#include "storage/journal_entry.h"
#include "storage/sqlite/sqlite_schema.h"

namespace parley::storage {
namespace {

struct TableShape {
  Table table;
  ByteView name, types;
  std::int64_t since;  // format
  bool is_old;         // a file with runs has it only until it is migrated
};
constexpr std::array<TableShape, 6> kShapes = {{{Table::Named, "named", "bib", 1, false},
                                                {Table::Records, "records", "iibib", 1, true},
                                                {Table::Hints, "hints", "biibiiib", 1, true},
                                                {Table::Journal, "journal", "nb", 2, false},
                                                {Table::Blobs, "blobs", "nb", 3, true},
                                                {Table::Manifest, "manifest", "nib", 4, false}}};
constexpr std::size_t kMaxTrunkLeaves = 1022;

PageNumber root_of(const BtreePage& schema, ByteView name) {
  for (const Cell& cell : schema.cells) {
    const RawRow row(cell.local);
    if (row.types != "tttit" || row.columns[1].bytes != name) continue;
    return static_cast<PageNumber>(row.columns[3].number);
  }
  return 0;
}

// The row of a table has its name twice.
bool is_schema_row(const Cell& cell) {
  const RawRow row(cell.local);
  return row.types.starts_with("ttti") &&
         (row.columns[0].bytes == "index" ||
          (row.types == "tttit" && row.columns[1].bytes == row.columns[2].bytes));
}

std::optional<Table> guess_table(const BtreePage& page) {
  std::optional<Table> guess;
  for (const Cell& cell : page.cells) {
    const RawRow row(cell.local);
    for (const Table table : {Table::Named, Table::Records, Table::Hints, Table::Manifest}) {
      if (is_row_of(table, row)) return table;
    }
    if (!is_row_of(Table::Blobs, row)) continue;
    const ByteView bytes = row.columns[1].bytes;
    if (bytes.empty() || starts_with_entry(bytes)) return Table::Journal;
    guess = Table::Blobs;
  }
  return guess;
}

}  // namespace

bool is_row_of(Table table, const RawRow& row) {
  return row.types == kShapes[static_cast<std::size_t>(table)].types;
}

RowOrder order_of(Table table, const Cell& cell) {
  if (table != Table::Records && table != Table::Hints) return {0, cell.rowid};
  const auto columns = RawRow(cell.local).columns;
  if (table == Table::Records) {
    return {stored_keyspace(static_cast<KeyspaceNumber>(columns[0].number)), columns[1].number};
  }
  const NodeId target = NodeId::from_bytes(columns[0].bytes).value_or(NodeId{});
  return {stored_keyspace(hint_record_key({target, {}}).keyspace), columns[2].number};
}

PageMap::PageMap(PageFile& file, std::int64_t format, Tables tables)
    : file_(file), claimed_(std::size_t{file.count()} + 1), has_pointer_(claimed_.size()) {
  const BtreePage schema = BtreePage::parse(file_.read(1), 1).value_or(BtreePage{});
  const bool is_readable = format > 0 && !schema.cells.empty() && schema.is_whole &&
                           std::ranges::all_of(schema.cells, is_schema_row);
  bool is_schema_whole = format > 0;
  for (const TableShape& shape : kShapes) {
    const bool may_be_dropped = shape.is_old && format >= kFormatOfRuns && is_readable;
    if (const PageNumber root = root_of(schema, shape.name)) {
      trees_[index(shape.table)].has_root = true;
      if (!shape.is_old || tables == Tables::All) walk(shape.table, root);
    } else if (format == 0 || (format >= shape.since && !may_be_dropped)) {
      trees_[index(shape.table)].has_hole = true;
      is_schema_whole = false;
    }
  }
  if (!is_schema_whole) ++bad_pages_;
  if (file_.is_log_damaged()) {
    ++bad_pages_;
    for (Tree& tree : trees_) tree.has_hole = true;
  }
  if (bad_pages_ > 0) adopt_orphans();
  for (Tree& tree : trees_) std::ranges::stable_sort(tree.pages, {}, &TablePage::first);
}

bool PageMap::is_unclaimed(PageNumber number) const {
  return number > 1 && number < claimed_.size() && !claimed_[number];
}

void PageMap::claim(PageNumber number) {
  if (is_unclaimed(number)) claimed_[number] = true;
}

void PageMap::walk(Table table, PageNumber root) {
  const auto fits = [table](const Cell& cell) { return is_row_of(table, RawRow(cell.local)); };
  for (std::vector<PageNumber> waiting = {root}; !waiting.empty();) {
    const PageNumber number = waiting.back();
    waiting.pop_back();
    const auto page = BtreePage::parse(file_.read(is_unclaimed(number) ? number : 0), number);
    if (!page || !page->is_whole || !std::ranges::all_of(page->cells, fits)) {
      trees_[index(table)].has_hole = true;
      ++bad_pages_;
      // A wrong pointer may have led into another table.
      if (!page || std::ranges::none_of(page->cells, fits)) continue;
    }
    add(table, *page, number, false);
    waiting.insert(waiting.end(), page->children.rbegin(), page->children.rend());
  }
}

void PageMap::add(Table table, const BtreePage& page, PageNumber number, bool is_orphan) {
  claim(number);
  std::vector<RowOrder> orders;
  for (const Cell& cell : page.cells) {
    if (is_row_of(table, RawRow(cell.local))) orders.push_back(order_of(table, cell));
    if (cell.overflow < has_pointer_.size()) has_pointer_[cell.overflow] = true;
  }
  if (orders.empty()) return;
  std::bitset<kRanges> ranges;
  for (const RowOrder& order : orders) ranges.set(range_of(loaded_token(order.second)));
  trees_[index(table)].pages.push_back({std::ranges::min(orders), number, is_orphan, ranges});
}

// False: it is no trunk of the list of free pages.
bool PageMap::claim_listed(ByteView trunk, PageNumber number) {
  const std::size_t count = number_at(trunk, 4);
  if (number_at(trunk, 0) > file_.count() || count > kMaxTrunkLeaves) return false;
  std::set<PageNumber> leaves;
  for (std::size_t i = 0; i < count; ++i) {
    const PageNumber leaf = number_at(trunk, 8 + 4 * i);
    if (!is_unclaimed(leaf) || !leaves.insert(leaf).second) return false;
  }
  for (const PageNumber leaf : leaves) claim(leaf);
  claim(number);
  return true;
}

// Free pages still hold the rows that they had.
void PageMap::claim_free_pages() {
  if (std::exchange(knows_free_pages_, true)) return;
  const Bytes header = file_.read(1);
  std::size_t found = 0;
  for (PageNumber next = number_at(header, 32); is_unclaimed(next);) {
    const Bytes trunk = file_.read(next);
    if (!claim_listed(trunk, next)) break;
    found += 1 + number_at(trunk, 4);
    next = number_at(trunk, 0);
  }
  if (header.starts_with("SQLite") && found == number_at(header, 36)) return;
  has_lost_free_list_ = true;
  for (PageNumber number = 2; number <= file_.count(); ++number) {
    if (!is_unclaimed(number)) continue;
    const Bytes page = file_.read(number);
    if (number_at(page, 4) > 0) claim_listed(page, number);
  }
  if (!file_.is_log_damaged()) claim_mapped_free_pages();
}

// The search for trunks misses an empty one, and one whose leaf a lookalike has claimed. A file
// that can shrink also names its free pages in SQLite's pointer maps: five bytes for each page up
// to the next map. Page 2 is such a map if it begins with the entry of a root.
void PageMap::claim_mapped_free_pages() {
  constexpr std::size_t kEntryBytes = 5;
  constexpr PageNumber kEntries = kPageBytes / kEntryBytes;
  constexpr ByteView kRoot("\1\0\0\0\0", kEntryBytes), kFree("\2\0\0\0\0", kEntryBytes);
  if (!file_.read(2).starts_with(kRoot)) return;
  for (PageNumber number = 2; number <= file_.count(); number += kEntries + 1) {
    const Bytes map = file_.read(number);
    for (PageNumber i = 0; i < kEntries; ++i) {
      if (ByteView(map).substr(i * kEntryBytes).starts_with(kFree)) claim(number + 1 + i);
    }
  }
}

void PageMap::adopt_orphans() {
  claim_free_pages();
  for (PageNumber number = 2; number <= file_.count(); ++number) {
    if (!is_unclaimed(number)) continue;
    const auto page = BtreePage::parse(file_.read(number), number);
    if (!page) continue;
    const auto table = guess_table(*page);
    if (table && has_hole(*table)) add(*table, *page, number, true);
  }
}

std::vector<Cell> PageMap::cells(Table table, PageNumber number) {
  auto page = BtreePage::parse(file_.read(number), number);
  if (!page) {  // it could be read a moment ago
    ++bad_pages_;
    return {};
  }
  std::erase_if(page->cells,
                [table](const Cell& cell) { return !is_row_of(table, RawRow(cell.local)); });
  return std::move(page->cells);
}

Bytes PageMap::whole_row(const Cell& cell, bool seeks_tail) {
  const std::size_t size = std::min<std::size_t>(cell.size, file_.bytes());
  Bytes row = cell.local + file_.read_chain(cell.overflow, size - cell.local.size());
  if (const std::size_t missing = size - row.size(); missing > 0 && seeks_tail) {
    const std::size_t length = (missing - 1) / kOverflowBytes + 1;
    if (tails().count(length) == 1) row += file_.read_chain(tails().find(length)->second, missing);
  }
  row.resize(size);
  return row;
}

void PageMap::find_tails() {
  claim_free_pages();
  tails_.emplace();
  std::vector<PageNumber> next(claimed_.size());
  for (PageNumber number = 2; number <= file_.count(); ++number) {
    if (!is_unclaimed(number)) continue;
    const Bytes page = file_.read(number);
    // Tables that are not salvaged have overflow pages too, whose unused ends keep old entries.
    if (const auto other = BtreePage::parse(page, number); other && !guess_table(*other)) {
      for (const Cell& cell : other->cells) {
        if (cell.overflow < has_pointer_.size()) has_pointer_[cell.overflow] = true;
      }
    }
    if (number_at(page, 0) > file_.count() || page.find_first_not_of('\0') == Bytes::npos) {
      claim(number);
    } else {
      next[number] = number_at(page, 0);
      has_pointer_[next[number]] = true;
    }
  }
  for (PageNumber first = 2; first <= file_.count(); ++first) {
    if (!is_unclaimed(first) || has_pointer_[first]) continue;
    std::size_t length = 0;
    PageNumber at = first;
    for (; is_unclaimed(at); at = next[at], ++length) claim(at);
    (at == 0 ? *tails_ : fragments_).emplace(length, first);
  }
}

const std::multimap<std::size_t, PageNumber>& PageMap::tails() {
  if (!tails_) find_tails();
  return *tails_;
}

}  // namespace parley::storage
