#include "storage/salvage/btree_page.h"

#include <algorithm>
#include <array>
#include <utility>

namespace parley::storage {
namespace {

constexpr std::uint32_t kIndexInterior = 2, kTableInterior = 5, kIndexLeaf = 10, kTableLeaf = 13;
// Of a row in a page of 4,096 bytes.
constexpr std::size_t kMinLocal = 489, kMaxIndexLocal = 1002, kMaxTableLocal = 4061;
constexpr std::size_t kMaxSqliteRow = 1'000'000'000, kMaxColumns = 16;

std::uint64_t take_varint(ByteView bytes, std::size_t& at) {
  std::uint64_t value = 0;
  for (int i = 0; i < 8; ++i) {
    const std::uint32_t byte = number_at(bytes, at++, 1);
    value = value << 7 | (byte & 0x7f);
    if (byte < 0x80) return value;
  }
  return value << 8 | number_at(bytes, at++, 1);
}

std::optional<Cell> parse_cell(ByteView page, std::size_t at, bool has_rowid) {
  Cell cell;
  cell.size = take_varint(page, at);
  if (cell.size == 0 || cell.size > kMaxSqliteRow) return std::nullopt;
  if (has_rowid) cell.rowid = static_cast<std::int64_t>(take_varint(page, at));
  const std::size_t max_local = has_rowid ? kMaxTableLocal : kMaxIndexLocal;
  std::size_t local = cell.size;
  if (local > max_local) {
    local = kMinLocal + (cell.size - kMinLocal) % kOverflowBytes;
    if (local > max_local) local = kMinLocal;
    cell.overflow = number_at(page, at + local);
  }
  if (at + local > page.size()) return std::nullopt;
  cell.local = page.substr(at, local);
  return cell;
}

std::int64_t signed_number(ByteView bytes) {
  std::uint64_t value = number_at(bytes, 0, 1) < 0x80 ? 0 : ~std::uint64_t{0};
  for (const char byte : bytes) value = value << 8 | static_cast<std::uint8_t>(byte);
  return static_cast<std::int64_t>(value);
}

}  // namespace

std::uint32_t number_at(ByteView bytes, std::size_t at, std::size_t size) {
  std::uint32_t value = 0;
  for (std::size_t i = at; i < at + size; ++i) {
    value = value << 8 | (i < bytes.size() ? static_cast<std::uint8_t>(bytes[i]) : 0U);
  }
  return value;
}

std::optional<BtreePage> BtreePage::parse(ByteView page, PageNumber number) {
  const std::size_t head = number == 1 ? 100 : 0;
  const std::uint32_t type = number_at(page, head, 1);
  const bool is_interior = type == kIndexInterior || type == kTableInterior;
  if (!is_interior && type != kIndexLeaf && type != kTableLeaf) return std::nullopt;
  const std::size_t begin = head + (is_interior ? 12 : 8);
  const std::size_t end = begin + 2 * number_at(page, head + 3, 2);
  if (end > page.size()) return std::nullopt;
  BtreePage out;
  for (std::size_t pointer = begin; pointer < end; pointer += 2) {
    const std::size_t at = number_at(page, pointer, 2);
    if (at < end) {
      out.is_whole = false;
      continue;
    }
    if (is_interior) out.children.push_back(number_at(page, at));
    if (type == kTableInterior) continue;
    if (auto cell = parse_cell(page, at + (is_interior ? 4 : 0), type == kTableLeaf)) {
      out.cells.push_back(std::move(*cell));
    } else {
      out.is_whole = false;
    }
  }
  if (is_interior) out.children.push_back(number_at(page, head + 8));
  return out;
}

bool has_blank_row(ByteView page) {
  const std::uint32_t type = number_at(page, 0, 1);
  if (type != kIndexLeaf && type != kTableLeaf && type != kIndexInterior) return false;
  const std::size_t child = type == kIndexInterior ? 4 : 0;  // a page number before each row
  const std::size_t end = std::min<std::size_t>(8 + child + 2 * number_at(page, 3, 2), page.size());
  for (std::size_t pointer = 8 + child; pointer + 1 < end; pointer += 2) {
    const auto byte = [page](std::size_t at) -> std::size_t {
      return static_cast<std::uint8_t>(page[at]);
    };
    const std::size_t at = child + (byte(pointer) << 8 | byte(pointer + 1));
    if (at < page.size() && page[at] == 0) return true;
  }
  return false;
}

RawRow::RawRow(ByteView row) {
  static constexpr std::array<std::size_t, 12> kSizes = {0, 1, 2, 3, 4, 6, 8, 8, 0, 0, 0, 0};
  static constexpr ByteView kLetters = "niiiiii?ii??bt";
  std::size_t at = 0;
  const std::size_t head = std::min<std::size_t>(take_varint(row, at), row.size());
  ByteView rest = row.substr(head);
  while (at < head && columns.size() < kMaxColumns) {
    const std::uint64_t type = take_varint(row, at);
    Column& column = columns.emplace_back();
    column.bytes = rest.substr(0, type < 12 ? kSizes[type] : (type - 12) / 2);
    rest.remove_prefix(column.bytes.size());
    types += kLetters[type < 12 ? type : 12 + type % 2];
    if (types.back() == 'i') column.number = type == 9 ? 1 : signed_number(column.bytes);
  }
}

RawSchema::RawSchema(ByteView first_page)
    : page_(BtreePage::parse(first_page, 1).value_or(BtreePage{})) {}

PageNumber RawSchema::root_of(ByteView table) const {
  for (const Cell& cell : page_.cells) {
    const RawRow row(cell.local);
    if (row.types != "tttit" || row.columns[1].bytes != table) continue;
    return static_cast<PageNumber>(row.columns[3].number);
  }
  return 0;
}

// The row of a table has its name twice.
bool RawSchema::is_whole() const {
  const auto is_schema_row = [](const Cell& cell) {
    const RawRow row(cell.local);
    return row.types.starts_with("ttti") &&
           (row.columns[0].bytes == "index" ||
            (row.types == "tttit" && row.columns[1].bytes == row.columns[2].bytes));
  };
  return !page_.cells.empty() && page_.is_whole && std::ranges::all_of(page_.cells, is_schema_row);
}

}  // namespace parley::storage
