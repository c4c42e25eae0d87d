#include "storage/table/table_writer.h"

#include <algorithm>
#include <string>
#include <utility>

#include "storage/hints/hint_record.h"

namespace parley::storage {
namespace {

constexpr const char* kPutRow =
    "INSERT INTO records(keyspace, token, key, digest, value) VALUES(?1,?2,?3,?4,?5) "
    "ON CONFLICT(keyspace, token, key) DO UPDATE SET digest=excluded.digest, value=excluded.value";
// A reference would lose its blobs, and a much larger row would keep its room.
constexpr const char* kUnlessLarger =
    " WHERE length(value)<length(excluded.value)+128 AND value<x'ff'";

ByteView row_key_of(const KeyView& key, const Reference& blobs) {
  return blobs.key_rest ? key.key.substr(0, kKeyPrefixBytes) : key.key;
}

}  // namespace

TableWriter::TableWriter(const Connection& connection, Summarize summarize)
    : connection_(connection),
      summarize_(summarize),
      lookup_(connection),
      cursor_(connection, TableCursor::Columns::All),
      put_plain_(connection, (std::string(kPutRow) + kUnlessLarger).c_str()),
      put_(connection, kPutRow),
      erase_(connection, "DELETE FROM records WHERE keyspace=?1 AND token=?2 AND key=?3"),
      add_blob_(connection, "INSERT INTO blobs(bytes) VALUES(?1)"),
      put_blob_(connection,
                "INSERT INTO blobs(id, bytes) VALUES(?1,?2) "
                "ON CONFLICT(id) DO UPDATE SET bytes=excluded.bytes"),
      erase_blob_(connection, "DELETE FROM blobs WHERE id=?1") {}

void TableWriter::put(const KeyView& key, std::uint64_t digest, ByteView value) {
  old_hints().erase(key);
  const bool is_short = key.key.size() < kKeyPrefixBytes;
  if (is_short && is_plain_value(value)) {
    put_plain_
        .with(stored_keyspace(key.keyspace), stored_token(key.token), key.key,
              stored_number(digest), value)
        .run();
    if (sqlite3_changes(connection_.get()) > 0) return;
  }
  auto old = blobs_of(key);
  if (old && !old->key_rest && !old->value) {
    erase(key);  // SQLite merges pages when rows go, but not when they shrink
    old.reset();
  }
  Reference blobs = old.value_or(Reference{});
  if (!old && !is_short && claim_prefix(key) && key.key.size() > kMaxRowKeyBytes) {
    blobs.key_rest = write_blob({}, key.key.substr(kKeyPrefixBytes));
  }
  write_row(key, digest, value, blobs);
}

void TableWriter::erase(const KeyView& key) {
  old_hints().erase(key);
  const auto blobs = blobs_of(key);
  if (!blobs) return;
  erase_blob(blobs->key_rest);
  erase_blob(blobs->value);
  erase_.with(stored_keyspace(key.keyspace), stored_token(key.token), row_key_of(key, *blobs))
      .run();
}

std::optional<Reference> TableWriter::blobs_of(const KeyView& key) {
  const ClosesRow closes(lookup_);
  if (!lookup_.find(key)) return std::nullopt;
  const Reference found = lookup_.reference().value_or(Reference{});
  return Reference{found.key_rest, found.value, {}};
}

// For a new key. False: another key has its token and prefix, and is whole in its row from now on.
bool TableWriter::claim_prefix(const KeyView& key) {
  const ClosesRow closes(cursor_);
  const KeyView prefix(key.keyspace, key.token, key.key.substr(0, kKeyPrefixBytes));
  if (!cursor_.seek_prefix(prefix)) return true;
  if (!cursor_.reference() || !cursor_.reference()->key_rest) return false;
  const RecordKey other = cursor_.key().copy();
  const std::uint64_t digest = cursor_.digest();
  Reference blobs = *cursor_.reference();
  const BlobRef rest = std::exchange(blobs.key_rest, {});
  const Bytes column = blobs.encode(other.key);
  cursor_.close();
  erase_blob(rest);
  const std::int64_t keyspace = stored_keyspace(key.keyspace), token = stored_token(key.token);
  erase_.with(keyspace, token, prefix.key).run();
  put_.with(keyspace, token, ByteView(other.key), stored_number(digest), ByteView(column)).run();
  return false;
}

void TableWriter::write_row(const KeyView& key, std::uint64_t digest, ByteView value,
                            Reference blobs) {
  Bytes summary;
  if (value.size() > kMaxRowValueBytes) {
    blobs.value = write_blob(blobs.value, value);
    summary = summary_of(key, value);
  } else {
    erase_blob(std::exchange(blobs.value, {}));
  }
  blobs.in_row = blobs.value ? summary : value;
  const ByteView row_key = row_key_of(key, blobs);
  const bool is_plain = !blobs.key_rest && is_plain_value(value);
  const Bytes column = is_plain ? Bytes(value) : blobs.encode(row_key);
  put_.with(stored_keyspace(key.keyspace), stored_token(key.token), row_key, stored_number(digest),
            ByteView(column))
      .run();
}

Bytes TableWriter::summary_of(const KeyView& key, ByteView value) const {
  if (is_hint_keyspace(key.keyspace)) return Bytes(value.substr(0, kHintHeadBytes));
  Bytes summary = summarize_ == nullptr ? Bytes() : summarize_(value);
  if (summary.size() > std::min(kMaxRowValueBytes, value.size() / 4)) summary.clear();
  return summary;
}

// A blob of about the same size takes the place of the old one, so that only its own pages change.
BlobRef TableWriter::write_blob(const BlobRef& old, ByteView bytes) {
  BlobRef out{old.id, static_cast<std::uint32_t>(bytes.size())};
  const std::size_t part = (bytes.size() + out.rows() - 1) / out.rows();
  const ByteView first = bytes.substr(0, part);
  const auto [less, more] = std::minmax(old.bytes, out.bytes);
  if (old && old.rows() == out.rows() && more - less <= less / 4) {
    put_blob_.with(out.id, first).run();
  } else {
    erase_blob(old);
    add_blob_.with(first).run();
    out.id = sqlite3_last_insert_rowid(connection_.get());
  }
  for (std::uint32_t row = 1; row < out.rows(); ++row) {
    put_blob_.with(out.id + row, bytes.substr(row * part, part)).run();
  }
  return out;
}

void TableWriter::erase_blob(const BlobRef& blob) {
  for (std::uint32_t row = 0; row < blob.rows(); ++row) erase_blob_.with(blob.id + row).run();
}

}  // namespace parley::storage
