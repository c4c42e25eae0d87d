// Which pages of a file hold the rows of which table. It follows each tree from its root. If a tree
// has a hole, the pages below it are *orphans*: they are found among all pages that are not free,
// by the types of their columns. Takes up to 32 bytes a page. Throws SqliteError.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "storage/salvage/page_file.h"

namespace parley::storage {

struct TablePage {
  std::int64_t first = 0;  // the least of its rowids
  PageNumber number = 0;
  bool is_orphan = false;  // if the list of free pages is damaged too, its rows may be old
};

struct TableShape {
  ByteView name, types;     // the latter as in RawRow
  bool is_required = true;  // a schema that does not name it has lost it
  // It tells an orphan from those of later tables with the same types. nullptr: it need not.
  bool (*may_own)(const BtreePage&) = nullptr;
  // It is shown each page with its rows, those of the tree first, and its leaves in their order.
  std::function<void(const TablePage&, std::span<const Cell>)> see = {};

  bool has_row(const Cell& cell) const { return RawRow(cell.local).types == types; }
};
using Table = std::size_t;  // the position of its shape

class PageMap {
 public:
  // Without `has_header`, the first page counts as bad.
  PageMap(PageFile& file, std::vector<TableShape> shapes, bool has_header);

  // By their first rows.
  const std::vector<TablePage>& pages(Table table) const { return trees_[table].pages; }
  bool has_hole(Table table) const { return trees_[table].has_hole; }
  // Free pages may have been taken for orphans.
  bool has_lost_free_list() const { return has_lost_free_list_; }
  std::uint64_t bad_pages() const { return bad_pages_; }
  // Only those that are rows of this table.
  std::vector<Cell> cells(Table table, PageNumber number);
  // With zeros for what is missing. A chain that is cut may go on in one of tails().
  Bytes whole_row(const Cell& cell, bool seeks_tail = false);
  // The first pages of the chains of overflow pages that nothing leads to, by their lengths.
  const std::multimap<std::size_t, PageNumber>& tails();
  // After tails(): the same for chains that end at a bad page.
  const std::multimap<std::size_t, PageNumber>& fragments() const { return fragments_; }

 private:
  struct Tree {
    std::vector<TablePage> pages;
    bool has_hole = false;
  };
  bool is_unclaimed(PageNumber number) const;
  void claim(PageNumber number);
  void walk(Table table, PageNumber root);
  void add(Table table, std::vector<Cell> cells, PageNumber number, bool is_orphan);
  std::optional<Table> guess_table(const BtreePage& page) const;
  bool has_known_rows(const BtreePage& page) const;
  bool claim_listed(ByteView trunk, PageNumber number);
  void claim_free_pages();
  void claim_mapped_free_pages();
  void adopt_orphans();
  void find_tails();

  PageFile& file_;
  const std::vector<TableShape> shapes_;
  std::vector<Tree> trees_;
  std::vector<bool> claimed_;      // in a tree, or free
  std::vector<bool> has_pointer_;  // overflow pages that something leads to
  bool knows_free_pages_ = false, has_lost_free_list_ = false;
  std::optional<std::multimap<std::size_t, PageNumber>> tails_;  // by length
  std::multimap<std::size_t, PageNumber> fragments_;
  std::uint64_t bad_pages_ = 0;
};

}  // namespace parley::storage
