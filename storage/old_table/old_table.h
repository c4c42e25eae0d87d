// The *old table*: the records and hints that formats 1 to 3 kept in parley.db. Nothing is added to
// it. It lies under the runs of a range until a compaction has drained it there (migration.h).
//
// Any thread may read it, and may have to wait for the disk. No transaction outlasts a call, so
// checkpoints go on. Every call throws SqliteError.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "storage/old_table/row_reader.h"
#include "storage/run/run_cursor.h"

namespace parley::storage {

class OldTable;

inline KeyInterval interval_of_range(KeyspaceNumber keyspace, RangeNumber range) {
  return KeyInterval::of_tokens(keyspace, first_token_of(range), last_token_of(range));
}

// The old table in one range. Its rows are not deleted while it has an owner, as each cursor is.
class OldRange : public std::enable_shared_from_this<OldRange> {
 public:
  OldRange(std::shared_ptr<OldTable> table, RangeNumber range)
      : table_(std::move(table)), range_(range) {}

  RunLookup get(const KeyView& key, Detail detail = Detail::Value) const;
  // The interval may reach beyond the range.
  SourcePtr cursor(const KeyInterval& interval) const;
  // Of all keyspaces from this one on. Without `needs_values`, large ones are not read ahead.
  SourcePtr cursor(KeyspaceNumber first = 0, bool needs_values = true) const;
  OldTable& table() const { return *table_; }

 private:
  const std::shared_ptr<OldTable> table_;
  const RangeNumber range_;
};

class OldTable : public std::enable_shared_from_this<OldTable> {
 public:
  // nullptr: the file has none. The VFS must outlive the table and its ranges.
  static std::shared_ptr<OldTable> open(const std::string& path, const std::string& vfs);
  OldTable(std::string path, std::string vfs);
  ~OldTable();

  // Once for each range.
  std::shared_ptr<const OldRange> range(RangeNumber range) {
    return std::make_shared<OldRange>(shared_from_this(), range);
  }
  // In the order of their keyspaces.
  const std::vector<Section>& sections() const { return sections_; }
  std::span<const Section> sections_of(KeyspaceNumber keyspace) const;
  // The pages of parley.db that were in use when it was opened.
  std::uint64_t file_bytes() const { return file_bytes_; }
  // Lends one of a few connections, inside a transaction.
  void read(const std::function<void(RowReader&)>& use);

 private:
  class Pool;
  const std::unique_ptr<Pool> pool_;
  std::vector<Section> sections_;
  std::uint64_t file_bytes_ = 0;
};

}  // namespace parley::storage
