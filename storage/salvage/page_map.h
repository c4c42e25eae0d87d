// Which pages of a file hold the rows of which table. It follows each tree from its root. If a tree
// has a hole, the pages below it are *orphans*: they are found among all pages that are not free,
// by the types of their columns. Takes up to 64 bytes a page. Throws SqliteError.
#pragma once

#include <array>
#include <bitset>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "storage/run/range.h"
#include "storage/salvage/page_file.h"

namespace parley::storage {

enum class Table : std::uint8_t { Named, Records, Hints, Journal, Blobs, Manifest };
inline constexpr std::int64_t kFormatOfRuns = 4;

bool is_row_of(Table table, const RawRow& row);

// For records and hints, the keyspace and token as `records` has them. Otherwise 0 and the rowid.
using RowOrder = std::pair<std::int64_t, std::int64_t>;
RowOrder order_of(Table table, const Cell& cell);

struct TablePage {
  RowOrder first;
  PageNumber number = 0;
  bool is_orphan = false;       // if the list of free pages is damaged too, its rows may be old
  std::bitset<kRanges> ranges;  // of its records or hints
};

class PageMap {
 public:
  enum class Tables : bool { All, WithoutOld };
  // `format`: 0 if the header is lost.
  PageMap(PageFile& file, std::int64_t format, Tables tables);

  // By their first rows.
  const std::vector<TablePage>& pages(Table table) const { return trees_[index(table)].pages; }
  bool has_hole(Table table) const { return trees_[index(table)].has_hole; }
  bool knows_of(Table table) const { return trees_[index(table)].has_root || has_hole(table); }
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
    bool has_root = false, has_hole = false;
  };
  static std::size_t index(Table table) { return static_cast<std::size_t>(table); }
  bool is_unclaimed(PageNumber number) const;
  void claim(PageNumber number);
  void walk(Table table, PageNumber root);
  void add(Table table, const BtreePage& page, PageNumber number, bool is_orphan);
  bool claim_listed(ByteView trunk, PageNumber number);
  void claim_free_pages();
  void claim_mapped_free_pages();
  void adopt_orphans();
  void find_tails();

  PageFile& file_;
  std::array<Tree, 6> trees_;
  std::vector<bool> claimed_;      // in a tree, or free
  std::vector<bool> has_pointer_;  // overflow pages that something leads to
  bool knows_free_pages_ = false, has_lost_free_list_ = false;
  std::optional<std::multimap<std::size_t, PageNumber>> tails_;  // by length
  std::multimap<std::size_t, PageNumber> fragments_;
  std::uint64_t bad_pages_ = 0;
};

}  // namespace parley::storage
