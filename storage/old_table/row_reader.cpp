#include "storage/old_table/row_reader.h"

#include <algorithm>
#include <string>
#include <utility>

#include "storage/sqlite/sqlite_schema.h"

namespace parley::storage {
namespace {

// Rotten rows cannot be deleted, so the migration may bring some of them together.
constexpr std::size_t kTrustedRows = 8;
// With more detours than this in one scan, a salvage is the quicker way.
constexpr std::size_t kMaxScannedRows = 1 << 17;
constexpr std::size_t kMaxRowPageBytes = 512_KiB;
constexpr std::size_t kMaxReferenceBytes = kMaxRowValueBytes + 64;
constexpr std::size_t kAnyValueBytes = INT32_MAX;

struct OldColumn {
  enum : int { Target, Keyspace, Token, Key, Digest, Value, Length, Created, Sole };
};

constexpr const char* kRecordsForward =
    "SELECT NULL, keyspace, token, key, digest, CASE WHEN length(value)<=?5 THEN value END, "
    "length(value) FROM records WHERE (keyspace, token, key)>=(?2,?3,?4) "
    "ORDER BY keyspace, token, key";
constexpr const char* kRecordsBackward =
    "SELECT NULL, keyspace, token, key FROM records WHERE (keyspace, token, key)<(?2,?3,?4) "
    "ORDER BY keyspace DESC, token DESC, key DESC";
// The value is always read, since the digest of a hint's record is not the stored one.
constexpr const char* kHintsForward =
    "SELECT target, keyspace, token, key, digest, value, ?5, created, sole FROM hints "
    "WHERE (target, keyspace, token, key)>=(?1,?2,?3,?4) ORDER BY target, keyspace, token, key";
constexpr const char* kHintsBackward =
    "SELECT target, keyspace, token, key FROM hints "
    "WHERE (target, keyspace, token, key)<(?1,?2,?3,?4) "
    "ORDER BY target DESC, keyspace DESC, token DESC, key DESC";

// Counts the rows that have followed each other in order.
class OrderedRows {
 public:
  std::size_t add(const Statement& row) {
    const std::pair next{row.number(OldColumn::Keyspace), row.number(OldColumn::Token)};
    if (next < std::exchange(last_, next)) count_ = 0;
    return ++count_;
  }

 private:
  std::pair<std::int64_t, std::int64_t> last_;
  std::size_t count_ = 0;
};

using SectionName = std::pair<ByteView, std::int64_t>;

SectionName section_name(const Statement& row) {
  return {row.blob(OldColumn::Target), row.number(OldColumn::Keyspace)};
}

// nullopt: no release has written such rows.
std::optional<Section> section_named(const SectionName& name, bool of_hints) {
  const auto keyspace = static_cast<KeyspaceNumber>(name.second);
  if (stored_keyspace(keyspace) != name.second || name.second == -1) return std::nullopt;
  if (!of_hints) return Section{keyspace, {}, name.second};
  const auto target = NodeId::from_bytes(name.first);
  if (!target) return std::nullopt;
  return Section{hint_record_key({*target, {}}).keyspace, Bytes(name.first), name.second};
}

ByteView value_column(const Statement& row) {
  return row.is_blob(OldColumn::Value) ? row.blob(OldColumn::Value) : ByteView();
}

std::uint64_t digest_column(const Statement& row) {
  return row.is_number(OldColumn::Digest) ? loaded_number(row.number(OldColumn::Digest)) : 0;
}

OldRow old_hint_row(const KeyView& key, const Statement& row) {
  OldRow out;
  if (record_digest(row.blob(OldColumn::Key), value_column(row)) != digest_column(row)) return out;
  out.in_row = hint_record_value(
      {0, {row.number(OldColumn::Created)}, row.number(OldColumn::Sole) != 0}, value_column(row));
  out.digest = record_digest(key.key, *out.in_row);
  out.value_bytes = static_cast<std::uint32_t>(out.in_row->size());
  return out;
}

OldRow old_row(const Section& section, const KeyView& key, const Statement& row) {
  if (!section.target.empty()) return old_hint_row(key, row);
  OldRow out;
  out.digest = digest_column(row);
  out.value_bytes = static_cast<std::uint32_t>(row.number(OldColumn::Length));
  if (const auto reference = Reference::decode(row.blob(OldColumn::Key), value_column(row))) {
    out.key_rest = reference->key_rest;
    out.blob = reference->value;
    out.in_row = Bytes(reference->in_row);
    out.value_bytes = out.blob ? out.blob.bytes : static_cast<std::uint32_t>(out.in_row->size());
  } else if (row.is_blob(OldColumn::Value)) {
    out.in_row = Bytes(value_column(row));
  }
  return out;
}

}  // namespace

// The primary key of a row. By default it is before all rows.
struct RowReader::RowKey {
  ByteView target = {};
  std::int64_t keyspace = INT64_MIN, token = INT64_MIN;
  ByteView key = {};
};

bool has_table(const Connection& connection, const std::string& name) {
  return connection.number("SELECT count(*) FROM sqlite_schema WHERE name='" + name + "'") > 0;
}

std::uint64_t used_bytes_of(const Connection& connection) {
  return loaded_number(
      connection.number("SELECT (page_count - freelist_count) * page_size "
                        "FROM pragma_page_count, pragma_freelist_count, pragma_page_size"));
}

RowReader::Statements::Statements(const Connection& connection, bool of_hints)
    : forward(connection, of_hints ? kHintsForward : kRecordsForward),
      backward(connection, of_hints ? kHintsBackward : kRecordsBackward) {}

RowReader::RowReader(const Connection& connection)
    : connection_(connection), records_(connection, false), hints_(connection, true) {}

// It searches for ever earlier rows, whose keys `forward` borrows from `backward`.
void RowReader::seek(Statements& table, const RowKey& from, std::size_t value_bytes,
                     const Visit& visit) {
  Statement &forward = table.forward, &backward = table.backward;
  const auto search = [&](const RowKey& key) {
    forward.with(key.target, key.keyspace, key.token, key.key,
                 stored_number(std::max(value_bytes, kMaxReferenceBytes)));
  };
  backward.with(from.target, from.keyspace, from.token, from.key);
  for (std::size_t back = 1, next_try = kTrustedRows; back < kMaxScannedRows && backward.step();
       ++back) {
    if (back < next_try) continue;
    next_try *= 2;
    search({backward.blob(OldColumn::Target), backward.number(OldColumn::Keyspace),
            backward.number(OldColumn::Token), backward.blob(OldColumn::Key)});
    OrderedRows before;
    while (forward.step() && visit(forward) == Side::Before) {
      if (before.add(forward) == kTrustedRows) return;
    }
  }
  search({});
}

void RowReader::scan(Statements& table, const RowKey& from, std::size_t value_bytes,
                     const Visit& visit) {
  const StatementReset resets_backward(table.backward), resets_forward(table.forward);
  seek(table, from, value_bytes, visit);
  OrderedRows behind;
  for (std::size_t rows = 0; table.forward.step(); ++rows) {
    if (rows == kMaxScannedRows) {
      throw SqliteError{SQLITE_CORRUPT, "the keys of the old table are out of order"};
    }
    if (visit(table.forward) != Side::Behind) {
      behind = {};
    } else if (behind.add(table.forward) == kTrustedRows) {
      return;
    }
  }
}

void RowReader::scan(const Section& section, const KeyView& from, std::size_t value_bytes,
                     const std::function<Side(const KeyView&, const Statement&)>& visit) {
  const SectionName name{section.target, section.stored_keyspace};
  const RowKey first{name.first, name.second, stored_token(from.token),
                     section.target.empty() ? from.key : ByteView()};
  scan(statements_of(section), first, value_bytes, [&](const Statement& row) {
    const SectionName its_name = section_name(row);
    if (its_name != name) return its_name < name ? Side::Before : Side::Behind;
    return visit(key_of(section, row), row);
  });
}

KeyView RowReader::key_of(const Section& section, const Statement& row) {
  KeyView out(section.keyspace, loaded_token(row.number(OldColumn::Token)),
              row.blob(OldColumn::Key));
  if (const auto target = NodeId::from_bytes(section.target)) {
    const auto keyspace = static_cast<KeyspaceNumber>(section.stored_keyspace);
    out.key = key_ = hint_record_key({*target, {keyspace, out.token, Bytes(out.key)}}).key;
  } else if (out.key.size() == kKeyPrefixBytes) {
    key_ = out.key;
    append_blob(Reference::decode(out.key, value_column(row)).value_or(Reference{}).key_rest, key_);
    out.key = key_;
  }
  return out;
}

std::vector<Section> RowReader::sections() {
  std::vector<Section> out;
  for (const bool of_hints : {false, true}) {
    for (std::pair<Bytes, std::int64_t> last{Bytes(), INT64_MIN};;) {
      std::optional<std::pair<Bytes, std::int64_t>> next;
      const auto visit = [&](const Statement& row) {
        const SectionName name = section_name(row);
        if (name <= SectionName(last)) return Side::Before;
        if (!next || name < SectionName(*next)) next.emplace(name);
        return Side::Behind;
      };
      scan(of_hints ? hints_ : records_, {last.first, last.second, INT64_MAX}, 0, visit);
      if (!next) break;
      last = std::move(*next);
      if (auto section = section_named(last, of_hints)) out.push_back(std::move(*section));
    }
  }
  std::ranges::sort(out);
  return out;
}

RowPage RowReader::page(std::span<const Section> sections, const KeyInterval& interval,
                        const RowPage::Limits& limits) {
  RowPage out;
  std::size_t bytes = 0;
  for (const Section& section : sections) {
    const auto visit = [&](const KeyView& key, const Statement& row) {
      if (key <= KeyView(interval.after)) return Side::Before;
      if (interval.last && key > KeyView(*interval.last)) return Side::Behind;
      if (out.has_more && key > KeyView(out.rows.rbegin()->first)) return Side::Behind;
      const std::size_t before = out.rows.size();
      out.rows.emplace_hint(out.rows.end(), key.copy(), old_row(section, key, row));
      if (out.has_more && out.rows.size() > before) out.rows.erase(std::prev(out.rows.end()));
      bytes += key.key.size() + value_column(row).size();
      out.has_more = out.rows.size() >= limits.rows || bytes >= kMaxRowPageBytes;
      return Side::Among;
    };
    scan(section, interval.after, limits.value_bytes, visit);
  }
  return out;
}

std::optional<OldRow> RowReader::find(std::span<const Section> sections, const KeyView& key) {
  std::optional<OldRow> out;
  for (const Section& section : sections) {
    const auto visit = [&](const KeyView& its_key, const Statement& row) {
      if (its_key != key) return its_key < key ? Side::Before : Side::Behind;
      out = old_row(section, key, row);
      return Side::Among;
    };
    if (section.target.empty()) {  // a search that finds the row needs no trust
      Statement& row = records_.forward;
      const StatementReset reset(row);
      row.with(ByteView(), section.stored_keyspace, stored_token(key.token), key.key,
               stored_number(kAnyValueBytes));
      if (row.step() && row.number(OldColumn::Keyspace) == section.stored_keyspace) {
        visit(key_of(section, row), row);
      }
    }
    if (!out) scan(section, key, 0, visit);
    if (out && !out->in_row) scan(section, key, kAnyValueBytes, visit);
    if (out) break;
  }
  return out;
}

void RowReader::append_blob(const BlobRef& blob, Bytes& out) {
  if (!blob) return;
  if (!blob_) blob_.emplace(connection_, "SELECT bytes FROM blobs WHERE id=?1");
  const StatementReset reset(*blob_);
  out.reserve(out.size() + blob.bytes);
  for (std::uint32_t row = 0; row < blob.rows() && blob_->with(blob.id + row).step(); ++row) {
    out.append(blob_->blob(0));
  }
}

}  // namespace parley::storage
