#include "storage/old_table/row_removal.h"

#include <algorithm>
#include <string>
#include <utility>

#include "storage/old_table/old_table.h"
#include "storage/sqlite/sqlite_schema.h"

namespace parley::storage {
namespace {

constexpr std::size_t kMaxRemovedRows = 256;  // in one step
constexpr std::size_t kMaxRemovedBytes = 256_KiB;
// A step has a commit to pay for, so it takes this many even if it is late.
constexpr std::size_t kMinRemovedRows = 32;
// A larger blob lies almost wholly in pages of its own.
constexpr std::uint32_t kMaxPackedBlob = 64_KiB;

// The pages that were free before stay, since the journal is about to use them again.
void give_back_pages_of(const Connection& connection, const std::function<void()>& work) {
  const std::int64_t before = connection.number("PRAGMA freelist_count");
  work();
  const std::int64_t freed = connection.number("PRAGMA freelist_count") - before;
  if (freed > 0) connection.exec("PRAGMA incremental_vacuum(" + std::to_string(freed) + ")");
}

// Deletes by whole keys: a range of keys could reach other rows, after a search that rot misled.
class RowEraser {
 public:
  RowEraser(const Connection& connection, const Section& section)
      : connection_(connection),
        section_(section),
        row_(connection,
             section.target.empty()
                 ? "DELETE FROM records WHERE keyspace=?2 AND token=?3 AND key=?4"
                 : "DELETE FROM hints WHERE target=?1 AND keyspace=?2 AND token=?3 AND key=?4") {}

  void erase(const RecordKey& key, const OldRow& row) {
    const auto hint = section_.target.empty() ? std::nullopt : hint_key_of(key);
    const ByteView whole = hint ? hint->record.key : key.key;
    row_.with(ByteView(section_.target), section_.stored_keyspace, stored_token(key.token),
              row.key_rest ? whole.substr(0, kKeyPrefixBytes) : whole)
        .run();
    for (const BlobRef& blob : {row.key_rest, row.blob}) {
      if (!blob) continue;
      if (!blob_) blob_.emplace(connection_, "DELETE FROM blobs WHERE id=?1");
      for (std::uint32_t part = 0; part < blob.rows(); ++part) blob_->with(blob.id + part).run();
    }
  }

 private:
  const Connection& connection_;
  const Section& section_;
  Statement row_;
  std::optional<Statement> blob_;
};

}  // namespace

void RowDeletion::step(const Connection& connection, const IsLate& is_late) {
  // SQLite takes the file for damaged if a deleted row has rotted away from its entry there.
  connection.exec("DROP INDEX IF EXISTS hints_by_record");
  give_back_pages_of(connection, [&] {
    RowReader reader(connection);
    std::size_t rows = 0, bytes = 0;
    while (!is_done()) {
      const Section& section = sections_.back();
      KeyInterval rest = interval_of_range(section.keyspace, range_);
      if (after_) rest.after = *after_;
      const RowPage page = reader.page({&section, 1}, rest, {kMaxRemovedRows - rows, 0});
      RowEraser eraser(connection, section);
      for (const auto& [key, row] : page.rows) {
        eraser.erase(key, row);
        after_ = key;
        gap_bytes_ += row.key_rest.bytes + (row.blob.bytes <= kMaxPackedBlob ? row.blob.bytes : 0);
        bytes += row.value_bytes + (row.blob ? kPageBytes / 4 : 0);  // each changes another page
        if (++rows == kMaxRemovedRows || bytes >= kMaxRemovedBytes) return;
        if (rows >= kMinRemovedRows && is_late()) return;
      }
      if (page.has_more) return;
      sections_.pop_back();
      after_.reset();
      if (is_late()) return;
    }
  });
}

// Shorter steps would leave gaps between them.
void BlobPacking::step(const Connection& connection, const IsLate& /*is_late*/) {
  std::vector<std::pair<std::int64_t, Bytes>> blobs;
  Statement next(connection,
                 "SELECT id, CASE WHEN length(bytes)<=?2 THEN bytes END FROM blobs "
                 "WHERE id>?1 AND +id>?1 ORDER BY id");
  next.with(after_, std::int64_t{kMaxPackedBlob});
  for (std::size_t bytes = 0; bytes < kMaxRemovedBytes;) {
    is_done_ = !next.step();
    if (is_done_) break;
    after_ = next.number(0);
    bytes += next.is_blob(1) ? blobs.emplace_back(after_, next.blob(1)).second.size() : kPageBytes;
  }
  next.reset();
  give_back_pages_of(connection, [&] {
    // An id that has rotted may be that of a sound blob elsewhere.
    Statement erase(connection, "DELETE FROM blobs WHERE id=?1 AND bytes=?2");
    Statement insert(connection, "INSERT OR IGNORE INTO blobs(id, bytes) VALUES(?1,?2)");
    for (Statement* statement : {&erase, &insert}) {
      for (const auto& [id, bytes] : blobs) statement->with(id, ByteView(bytes)).run();
    }
  });
}

void drop_old_tables(const Connection& connection) {
  give_back_pages_of(connection, [&] {
    connection.exec("DROP TABLE records; DROP TABLE hints; DROP TABLE IF EXISTS blobs");
  });
}

void make_shrinkable(const Connection& connection) {
  connection.exec("PRAGMA auto_vacuum=INCREMENTAL; VACUUM");
}

}  // namespace parley::storage
