// Writes a parley.db as the releases with the formats 1 to 3 did. Throws SqliteError.
//
//   fake::OldFile file(directory + "/parley.db", 3);
//   file.put(key, "value");
//   file.finish();
//
// A migration takes a key for rotten unless its token is that of kWholeKeys.
#pragma once

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/codec.h"
#include "base/hash.h"
#include "migration/database/fold_marks.h"
#include "migration/database/row_format.h"
#include "storage/hints/hint_record.h"
#include "storage/sqlite/sqlite_schema.h"

namespace parley::fake {

class OldFile {
 public:
  // There must be no such file yet. It can shrink if it is born in format 3.
  OldFile(const std::string& path, int format, const std::string& vfs = "")
      : file_(path, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE, vfs) {
    if (vfs.empty()) file_.exec("PRAGMA synchronous=OFF");
    file_.exec("PRAGMA journal_mode=MEMORY; PRAGMA cache_spill=OFF; BEGIN");
    if (format == 3) file_.exec("PRAGMA auto_vacuum=INCREMENTAL");
    file_.exec("PRAGMA application_id=" + std::to_string(storage::kApplicationId));
    raise_to(format);
  }

  // As a later release that opens the file: the rows stay as they are.
  void raise_to(int format) {
    if (format_ > 0 && format == 3) put_named(migration::kMigrationName, {});
    for (; format_ < format; ++format_) file_.exec(kTablesOfFormat[format_]);
    file_.exec("PRAGMA user_version=" + std::to_string(format));
  }

  // Each key once. `keeps_key`: it shares its token and its prefix with another one.
  void put(const storage::RecordKey& key, ByteView value, bool keeps_key = false) {
    using namespace storage;
    using namespace migration;
    Reference blobs{{}, {}, value};
    ByteView row_key = key.key;
    Bytes summary;
    if (format_ == 3 && row_key.size() > kMaxRowKeyBytes && !keeps_key) {
      blobs.key_rest = add_blob(row_key.substr(kKeyPrefixBytes));
      row_key = row_key.substr(0, kKeyPrefixBytes);
    }
    if (format_ == 3 && value.size() > kMaxRowValueBytes) {
      blobs.value = add_blob(value);
      blobs.in_row = summary = summary_of(key, value);
    }
    const bool refers =
        blobs.key_rest || blobs.value || (format_ == 3 && value.starts_with('\xff'));
    run("INSERT INTO records VALUES(?,?,?,?,?)", stored_keyspace(key.keyspace),
        stored_token(key.token), row_key, stored_number(record_digest(key.key, value)),
        refers ? encode(blobs, row_key) : Bytes(value));
  }

  void put_hint(const storage::HintKey& key, ByteView set, WallTime created, bool sole) {
    using namespace storage;
    using namespace migration;
    if (format_ == 3) return put(hint_record_key(key), hint_record_value({0, created, sole}, set));
    const RecordKey& record = key.record;
    run("INSERT INTO hints VALUES(?,?,?,?,?,?,?,?)", key.target.view(),
        stored_keyspace(record.keyspace), stored_token(record.token), record.key,
        stored_number(record_digest(record.key, set)), created.millis, std::int64_t{sole}, set);
  }

  void put_named(ByteView name, ByteView value) {
    run("INSERT OR REPLACE INTO named VALUES(?,?,?)", name,
        storage::stored_number(storage::record_digest(name, value)), value);
  }

  // An empty value is an erasure.
  void put_commit(std::uint64_t number,
                  const std::vector<std::pair<storage::RecordKey, Bytes>>& entries) {
    Bytes row;
    for (const auto& [key, value] : entries) {
      ByteWriter head;
      head.number(key.keyspace);
      head.number(key.token);
      head.number(value.empty() ? std::uint64_t{0} : storage::record_digest(key.key, value));
      head.number(static_cast<std::uint32_t>(key.key.size()));
      head.number(static_cast<std::uint32_t>(value.size()));
      head.number(static_cast<std::uint32_t>(hash64(head.bytes())));
      row += head.take() + key.key + value;
    }
    run("INSERT INTO journal VALUES(?,?)", storage::stored_number(number), row);
  }

  void put_marks(const migration::FoldMarks& marks) {
    ByteWriter out;
    out.number(std::uint8_t{0});
    for (const std::uint64_t commit : marks.commits) out.number(commit);
    put_named(migration::FoldMarks::kName, out.bytes());
  }

  void exec(const std::string& sql) { file_.exec(sql); }
  // Commits and closes it.
  void finish() { std::exchange(file_, {}).exec("COMMIT; PRAGMA journal_mode=WAL"); }

  static Bytes encode(const migration::Reference& reference, ByteView row_key) {
    ByteWriter out;
    out.raw("\xff");
    for (const migration::BlobRef& blob : {reference.key_rest, reference.value}) {
      out.number(static_cast<std::uint64_t>(blob.id));
      out.number(blob.bytes);
    }
    out.number(static_cast<std::uint32_t>(storage::record_digest(row_key, out.bytes())));
    out.number(static_cast<std::uint32_t>(storage::record_digest(row_key, reference.in_row)));
    out.raw(reference.in_row);
    return out.take();
  }

  storage::Summarize summarize = nullptr;

 private:
  static constexpr const char* kTablesOfFormat[] = {
      "CREATE TABLE named(name BLOB NOT NULL PRIMARY KEY, digest INTEGER NOT NULL, "
      "value BLOB NOT NULL) STRICT, WITHOUT ROWID;"
      "CREATE TABLE keyspaces(number INTEGER NOT NULL PRIMARY KEY, id BLOB NOT NULL UNIQUE, "
      "name TEXT NOT NULL) STRICT;"
      "CREATE TABLE records(keyspace INTEGER NOT NULL, token INTEGER NOT NULL, key BLOB NOT NULL, "
      "digest INTEGER NOT NULL, value BLOB NOT NULL, PRIMARY KEY(keyspace, token, key)) "
      "STRICT, WITHOUT ROWID;"
      "CREATE TABLE hints(target BLOB NOT NULL, keyspace INTEGER NOT NULL, token INTEGER NOT NULL, "
      "key BLOB NOT NULL, digest INTEGER NOT NULL, created INTEGER NOT NULL, "
      "sole INTEGER NOT NULL, value BLOB NOT NULL, PRIMARY KEY(target, keyspace, token, key)) "
      "STRICT, WITHOUT ROWID;"
      "CREATE INDEX hints_by_record ON hints(keyspace, token, key)",
      "CREATE TABLE journal(number INTEGER NOT NULL PRIMARY KEY, entries BLOB NOT NULL) STRICT",
      "CREATE TABLE blobs(id INTEGER NOT NULL PRIMARY KEY, bytes BLOB NOT NULL) STRICT"};

  template <typename... Values>
  void run(const char* sql, const Values&... values) {
    storage::Statement(file_, sql).with(values...).run();
  }

  Bytes summary_of(const storage::RecordKey& key, ByteView value) const {
    using namespace storage;
    using namespace migration;
    if (is_hint_keyspace(key.keyspace)) return Bytes(value.substr(0, kHintHeadBytes));
    Bytes summary = summarize == nullptr ? Bytes() : summarize(value);
    if (summary.size() > std::min(kMaxRowValueBytes, value.size() / 4)) summary.clear();
    return summary;
  }

  migration::BlobRef add_blob(ByteView bytes) {
    const migration::BlobRef out{blobs_ + 1, static_cast<std::uint32_t>(bytes.size())};
    const std::size_t part = (bytes.size() + out.rows() - 1) / out.rows();
    for (std::size_t row = 0; row < out.rows(); ++row) {
      run("INSERT INTO blobs VALUES(?,?)", ++blobs_, bytes.substr(row * part, part));
    }
    return out;
  }

  storage::Connection file_;
  int format_ = 0;
  std::int64_t blobs_ = 0;
};

}  // namespace parley::fake
