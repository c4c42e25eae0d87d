#include "storage/changes/change_rows.h"

#include "base/codec.h"
#include "base/hash.h"
#include "storage/sqlite/sqlite_rows.h"

namespace parley::storage {
namespace {

constexpr std::uint64_t kChangeRowOverhead = 24, kOverflowOverhead = 4_KiB;
constexpr std::uint64_t kLogPageBytes = 64_KiB;  // that are looked through
constexpr const char* kListChangeRows =
    "SELECT start, digest, bytes FROM changes WHERE log=?1 AND start>="
    "(SELECT max(start) FROM changes WHERE log=?1 AND start<=?2) AND start<?3 ORDER BY start";

}  // namespace

std::int64_t change_row_digest(std::int64_t start, ByteView bytes) {
  return stored_number(hash64(bytes, loaded_number(start)));
}

std::uint32_t chain_term(std::uint64_t seed, ByteView key) {
  return static_cast<std::uint32_t>(hash64(key, seed) % UINT32_MAX) + 1;
}

LogCursor walk_change_row(std::uint64_t start, ByteView bytes, const SeeEntry& see) {
  const std::uint64_t end =
      start + bytes.size() +
      (bytes.size() > kMaxChangeRowBytes ? kOverflowOverhead : kChangeRowOverhead);
  ByteReader in(bytes);
  LogCursor at{start, in.number<std::uint32_t>()};
  while (in.ok() && in.left() > 0) {
    const auto fingerprint = in.number<std::uint64_t>();
    const ByteView key = in.sized();
    // A sum, since a hash of the hash would let two different chains meet sooner or later.
    const std::uint64_t sum = std::uint64_t{at.chain} + chain_term(fingerprint + at.offset, key);
    at = {end - in.left(), static_cast<std::uint32_t>(sum % UINT32_MAX) + 1};
    if (see) see(key, fingerprint, at);
  }
  return at;
}

LogPage read_log_page(const Connection& connection, const LogRange& range) {
  LogPage page{.next = range.from};
  bool has_met_cursor = false;
  const SeeEntry see = [&](ByteView key, std::uint64_t fingerprint, LogCursor next) {
    if (has_met_cursor && key.starts_with(range.prefix))
      page.entries.push_back({Bytes(key), fingerprint, next});
    has_met_cursor = has_met_cursor || next == page.next;
  };
  Statement rows(connection, kListChangeRows);
  rows.with(range.log, stored_number(range.from.offset), stored_number(range.end.offset));
  while (page.next != range.end) {
    if (!rows.step()) return {.is_lost = true};
    const std::uint64_t start = loaded_number(rows.number(0));
    const ByteView bytes = rows.blob(2);
    if (change_row_digest(rows.number(0), bytes) != rows.number(1)) return {.is_lost = true};
    has_met_cursor = page.next == LogCursor{start, ByteReader(bytes).number<std::uint32_t>()} ||
                     (start == 0 && page.next == LogCursor{});
    page.next = walk_change_row(start, bytes, see);
    if (!has_met_cursor) return {.is_lost = true};
    if (page.entries.size() >= kLogPageEntries) break;
    if (page.next.offset - range.from.offset >= kLogPageBytes) break;
  }
  page.is_last = page.next == range.end;
  return page;
}

}  // namespace parley::storage
