// The pages and rows of SQLite's b-trees (sections 1.6 and 2.1 of its file format). Any bytes may
// be given. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"

namespace parley::storage {

using PageNumber = std::uint32_t;  // from 1; 0: none

inline constexpr std::size_t kOverflowBytes = 4092;  // of a row in each overflow page

// Big-endian. Bytes beyond the end count as 0.
std::uint32_t number_at(ByteView bytes, std::size_t at, std::size_t size = 4);

struct Cell {
  std::int64_t rowid = 0;
  std::size_t size = 0;  // of the whole row
  Bytes local;           // the part of it that is in this page
  PageNumber overflow = 0;
};

struct BtreePage {
  std::vector<Cell> cells;
  std::vector<PageNumber> children;
  bool is_whole = true;  // false: some cells were left out

  static std::optional<BtreePage> parse(ByteView page, PageNumber number);
};

// A page with zeros where a row begins. SQLite would pass over that row without a word.
bool has_blank_row(ByteView page);

// The columns of a row. They borrow its bytes, and are cut short if those are.
struct RawRow {
  explicit RawRow(ByteView row);

  struct Column {
    std::int64_t number = 0;
    ByteView bytes;
  };
  std::vector<Column> columns;
  std::string types;  // a letter for each column: null, integer, blob, text, or ?
};

// The tables and indexes that the first page of a file names.
class RawSchema {
 public:
  explicit RawSchema(ByteView first_page);

  PageNumber root_of(ByteView table) const;  // 0: it is not named
  // False: the page is damaged, so the file may have a table that it does not name.
  bool is_whole() const;

 private:
  BtreePage page_;
};

}  // namespace parley::storage
