#include "storage/table/table_reader.h"

#include <utility>

namespace parley::storage {
namespace {

constexpr int kKeyColumn = 2, kDigestColumn = 3, kValueColumn = 4;

constexpr const char* kOneRow =
    "SELECT keyspace, token, key, digest, value FROM records "
    "WHERE keyspace=?1 AND token=?2 AND key=?3";
constexpr const char* kRowsAfter =
    "SELECT keyspace, token, key, digest, value FROM records "
    "WHERE (keyspace, token, key)>(?1,?2,?3) ORDER BY keyspace, token, key";
static_assert(kKeyPrefixBytes == 256);
constexpr const char* kKeysAfter =
    "SELECT keyspace, token, key, digest, CASE WHEN length(key)=256 THEN value END FROM records "
    "WHERE (keyspace, token, key)>(?1,?2,?3) ORDER BY keyspace, token, key";

KeyView prefix_of(const KeyView& key) {
  return {key.keyspace, key.token, key.key.substr(0, kKeyPrefixBytes)};
}

}  // namespace

TableRow::TableRow(const Connection& connection, const char* sql)
    : rows_(connection, sql), blob_(connection, "SELECT bytes FROM blobs WHERE id=?1") {}

bool TableRow::first(const KeyView& sought) {
  sought_ = sought.key;
  rows_.with(stored_keyspace(sought.keyspace), stored_token(sought.token), ByteView(sought_));
  return step();
}

bool TableRow::step() {
  if (!rows_.step()) return false;
  key_ = {static_cast<KeyspaceNumber>(rows_.number(0)), loaded_token(rows_.number(1)),
          rows_.blob(kKeyColumn)};
  reference_.reset();
  if (rows_.is_blob(kValueColumn))
    reference_ = Reference::decode(key_.key, rows_.blob(kValueColumn));
  if (reference_ && reference_->key_rest) {
    long_key_ = key_.key;
    append_blob(reference_->key_rest, long_key_);
    key_.key = long_key_;
  }
  return true;
}

// If a row is missing, the record fails its checksum.
void TableRow::append_blob(const BlobRef& blob, Bytes& out) {
  const StatementReset reset(blob_);
  out.reserve(out.size() + blob.bytes);
  for (std::uint32_t row = 0; row < blob.rows() && blob_.with(blob.id + row).step(); ++row) {
    out.append(blob_.blob(0));
  }
}

std::uint64_t TableRow::digest() const { return loaded_number(rows_.number(kDigestColumn)); }

std::size_t TableRow::value_bytes() const {
  if (!reference_) return rows_.is_blob(kValueColumn) ? rows_.blob(kValueColumn).size() : 0;
  return reference_->value ? reference_->value.bytes : reference_->in_row.size();
}

StoredRow TableRow::load(Detail detail) {
  if (!reference_ || !rows_.is_number(kDigestColumn) || digest() == 0) {
    return load_row(rows_, kDigestColumn, kValueColumn, key_.key);
  }
  const ByteView in_row = reference_->in_row;
  if (!reference_->value) return checked_row(key_.key, digest(), Bytes(in_row));
  if (detail == Detail::Digest || (detail == Detail::Summary && !in_row.empty())) {
    return {{Condition::Sound, Bytes(in_row), digest()}, digest()};
  }
  Bytes value;
  append_blob(reference_->value, value);
  return checked_row(key_.key, digest(), std::move(value));
}

TableCursor::TableCursor(const Connection& connection, Columns columns)
    : TableRow(connection, columns == Columns::Keys ? kKeysAfter : kRowsAfter) {}

bool TableCursor::seek_prefix(const KeyView& prefix) {
  const auto its_prefix = [this] { return prefix_of(key()); };
  bool found = first({prefix.keyspace, prefix.token, prefix.key.substr(0, kKeyPrefixBytes - 1)});
  while (found && key().keyspace == prefix.keyspace && its_prefix() < prefix) found = next();
  return found && its_prefix() == prefix;
}

bool TableCursor::seek_after(const KeyView& key) {
  // A row with only the prefix of this key may belong to a later one.
  const bool is_long = key.key.size() >= kKeyPrefixBytes;
  return (is_long && seek_prefix(prefix_of(key)) && this->key() > key) || first(key);
}

TableLookup::TableLookup(const Connection& connection)
    : TableRow(connection, kOneRow), old_hints_(connection) {}

bool TableLookup::find(const KeyView& key) {
  const auto is_at = [&](const KeyView& row) { return first(row) && this->key() == key; };
  return (key.key.size() > kMaxRowKeyBytes && is_at(prefix_of(key))) || is_at(key);
}

StoredRow TableLookup::get(const KeyView& key) {
  if (auto old = old_hints_.get(key)) return std::move(*old);
  const ClosesRow closes(*this);
  return find(key) ? load() : StoredRow{};
}

}  // namespace parley::storage
