#include "storage/table/migration.h"

#include <utility>
#include <vector>

#include "base/codec.h"

namespace parley::storage {
namespace {

constexpr std::size_t kMaxStepHints = 256;
constexpr std::size_t kMaxStepBytes = 256_KiB;
constexpr std::size_t kStepRowBytes = 32;  // besides key and value

RecordKey decode_progress(ByteView bytes) {
  ByteReader in(bytes);
  return {in.number<std::uint32_t>(), in.number<std::uint64_t>(), Bytes(in.raw(in.left()))};
}

Bytes encode_progress(const RecordKey& key) {
  ByteWriter out;
  out.number(key.keyspace);
  out.number(key.token);
  out.raw(key.key);
  return out.take();
}

bool is_too_large(const TableRow& row) {
  return !row.reference() &&
         (row.key().key.size() > kMaxRowKeyBytes || row.value_bytes() > kMaxRowValueBytes);
}

}  // namespace

bool migrate_some(const Connection& connection, TableWriter& table, WriterRows& rows,
                  const std::function<bool()>& is_late) {
  const auto progress = rows.named(kMigrationName);
  if (!progress) return false;
  const auto hints = table.old_hints().first(kMaxStepHints, kMaxStepBytes);
  for (const auto& [key, found] : hints) table.put(key, found.digest, found.value);
  if (!hints.empty()) return true;

  RecordKey passed = decode_progress(*progress);
  std::vector<ListedRecord> large;
  TableCursor cursor(connection, TableCursor::Columns::All);
  TableLookup lookup(connection);
  bool more = cursor.seek_after(passed);
  for (std::size_t bytes = 0; more; more = cursor.next()) {
    bytes += kStepRowBytes + cursor.key().key.size();
    if (!is_too_large(cursor) && bytes < kMaxStepBytes && !is_late()) continue;
    // A row whose key or token has rotted would lead the next step astray, so it is left as it is.
    const ClosesRow closes(lookup);
    if (cursor.key() <= passed || !lookup.find(cursor.key())) continue;
    passed = cursor.key().copy();
    if (is_too_large(cursor)) {
      bytes += cursor.value_bytes();
      Found found = cursor.load().found;
      if (found.condition == Condition::Sound) large.push_back({passed, std::move(found)});
    }
    if (bytes >= kMaxStepBytes || is_late()) break;
  }
  cursor.close();
  for (const auto& [key, found] : large) table.put(key, found.digest, found.value);
  more ? rows.put_named(kMigrationName, encode_progress(passed)) : rows.erase_named(kMigrationName);
  return more;
}

}  // namespace parley::storage
