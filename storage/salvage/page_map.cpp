#include "storage/salvage/page_map.h"

#include <algorithm>
#include <set>
#include <utility>

#include "storage/sqlite/sqlite_schema.h"

namespace parley::storage {
namespace {

constexpr std::size_t kMaxTrunkLeaves = 1022;

}  // namespace

PageMap::PageMap(PageFile& file, std::vector<TableShape> shapes, bool has_header)
    : file_(file),
      shapes_(std::move(shapes)),
      trees_(shapes_.size()),
      claimed_(std::size_t{file.count()} + 1),
      has_pointer_(claimed_.size()) {
  const RawSchema schema(file_.read(1));
  bool is_schema_whole = has_header;
  for (Table table = 0; table < shapes_.size(); ++table) {
    if (const PageNumber root = schema.root_of(shapes_[table].name)) {
      walk(table, root);
    } else if (shapes_[table].is_required) {
      trees_[table].has_hole = true;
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
  const auto fits = [&](const Cell& cell) { return shapes_[table].has_row(cell); };
  for (std::vector<PageNumber> waiting = {root}; !waiting.empty();) {
    const PageNumber number = waiting.back();
    waiting.pop_back();
    auto page = BtreePage::parse(file_.read(is_unclaimed(number) ? number : 0), number);
    if (!page || !page->is_whole || !std::ranges::all_of(page->cells, fits)) {
      trees_[table].has_hole = true;
      ++bad_pages_;
      // A wrong pointer may have led into another table.
      if (!page || std::ranges::none_of(page->cells, fits)) continue;
    }
    add(table, std::move(page->cells), number, false);
    waiting.insert(waiting.end(), page->children.rbegin(), page->children.rend());
  }
}

void PageMap::add(Table table, std::vector<Cell> cells, PageNumber number, bool is_orphan) {
  claim(number);
  for (const Cell& cell : cells) {
    if (cell.overflow < has_pointer_.size()) has_pointer_[cell.overflow] = true;
  }
  const TableShape& shape = shapes_[table];
  std::erase_if(cells, [&shape](const Cell& cell) { return !shape.has_row(cell); });
  if (cells.empty()) return;
  const TablePage page{std::ranges::min_element(cells, {}, &Cell::rowid)->rowid, number, is_orphan};
  trees_[table].pages.push_back(page);
  if (shape.see) shape.see(page, cells);
}

std::optional<Table> PageMap::guess_table(const BtreePage& page) const {
  for (const Cell& cell : page.cells) {
    for (Table table = 0; table < shapes_.size(); ++table) {
      const TableShape& shape = shapes_[table];
      if (shape.has_row(cell) && (shape.may_own == nullptr || shape.may_own(page))) return table;
    }
  }
  return std::nullopt;
}

bool PageMap::has_known_rows(const BtreePage& page) const {
  return std::ranges::any_of(shapes_, [&page](const TableShape& shape) {
    return std::ranges::any_of(page.cells, [&](const Cell& cell) { return shape.has_row(cell); });
  });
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
    auto page = BtreePage::parse(file_.read(number), number);
    if (!page) continue;
    const auto table = guess_table(*page);
    if (table && has_hole(*table)) add(*table, std::move(page->cells), number, true);
  }
}

std::vector<Cell> PageMap::cells(Table table, PageNumber number) {
  auto page = BtreePage::parse(file_.read(number), number);
  if (!page) {  // it could be read a moment ago
    ++bad_pages_;
    return {};
  }
  std::erase_if(page->cells, [&](const Cell& cell) { return !shapes_[table].has_row(cell); });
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
    if (const auto other = BtreePage::parse(page, number); other && !has_known_rows(*other)) {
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
