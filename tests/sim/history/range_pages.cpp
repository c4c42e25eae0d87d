#include "tests/sim/history/range_pages.h"

namespace parley::sim {
namespace {

// An empty cursor precedes all keys.
bool follows_cursor(const client::Range& range, ByteView cursor, ByteView key) {
  return cursor.empty() || (range.reverse ? key < cursor : key > cursor);
}

}  // namespace

bool page_covers(const client::Range& range, ByteView next, ByteView key) {
  return key.starts_with(range.prefix) && key >= range.from &&
         (range.to.empty() || key < range.to) && follows_cursor(range, range.after, key) &&
         (next.empty() || !follows_cursor(range, next, key));
}

std::optional<Violation> judge_cursor(const client::Range& range, ByteView next) {
  if (next.empty() || page_covers(range, next, next)) return std::nullopt;
  return Violation{"stalls", "", page_text(range, next) + " does not advance within its bounds"};
}

std::optional<Violation> judge_page(const client::Range& range, const client::RangePage& page) {
  if (page.error) return std::nullopt;
  const auto fail = [&](const char* rule, const std::string& what) {
    return Violation{rule, "", page_text(range, page.next) + " " + what};
  };
  ByteView last;
  for (const client::ScannedKey& row : page.rows) {
    if (!page_covers(range, page.next, row.key))
      return fail("order", "has " + short_key(row.key) + " of another page");
    if (!follows_cursor(range, last, row.key))
      return fail("order", "has " + short_key(row.key) + " after " + short_key(last));
    if (range.wants == client::ScanWants::Values && row.context.empty())
      return fail("receipt", "has no context of " + short_key(row.key));
    last = row.key;
  }
  if (page.rows.size() != (range.wants == client::ScanWants::Count ? 0 : page.count))
    return fail("order", "miscounts its rows");
  if (range.limit != 0 && page.count > range.limit) return fail("order", "exceeds its limit");
  return judge_cursor(range, page.next);
}

std::string short_key(ByteView key) {
  Bytes shown(key);
  if (shown.size() > 30) shown.replace(12, shown.size() - 18, "...");
  std::string text = "'";
  for (const char byte : shown) {
    const bool is_printable = byte >= ' ' && byte <= '~';
    text += is_printable ? std::string(1, byte) : "\\" + std::to_string(byte & 0xff);
  }
  return text + "'";
}

std::string page_text(const client::Range& range, ByteView next) {
  return std::string(range.reverse ? "a reverse range " : "a range ") + short_key(range.prefix) +
         " from " + short_key(range.from) + " to " + short_key(range.to) + " (limit " +
         std::to_string(range.limit) + ", after " + short_key(range.after) + ", next " +
         short_key(next) + ")";
}

}  // namespace parley::sim
