// ChangeWriter: appends to the change logs and trims them, inside the transactions of the writer
// and on its thread. The table is made with the first log. Everything throws SqliteError.
#pragma once

#include <atomic>
#include <memory>
#include <set>

#include "base/codec.h"
#include "storage/changes/change_rows.h"
#include "storage/memtable/record_version.h"

namespace parley::storage {

void create_change_table(const Connection& connection);

class ChangeWriter {
 public:
  explicit ChangeWriter(const Connection& connection);
  ~ChangeWriter();

  // As of the last commit.
  const LogHeads& heads() const { return committed_.heads; }
  bool has_table() const { return committed_.has_table; }
  void set_fingerprint(FingerprintOf of) { fingerprint_of_ = of; }  // from any thread

  // True: there is more to delete.
  bool configure(const WantedLogs& wanted);
  void add(const Version& version) {
    if (!state_.heads.empty()) append(version);
  }
  // Without room the logs do not grow, so they leave the disk's reserve to deletes.
  void before_commit(bool has_room);
  // True: the heads have changed.
  bool after_commit();
  void after_rollback();

 private:
  struct State {
    bool has_table = false;
    LogHeads heads;
    std::set<std::int64_t> ended;  // logs without a head, whose rows are yet to be deleted
  };
  struct Touched {
    std::uint64_t bytes_before = 0;
    ByteWriter row{0};
  };
  struct Statements;

  Statements& sql();
  void load(std::int64_t log);
  std::int64_t unused_number() const;
  Touched& touch(KeyspaceNumber keyspace, const LogHead& head);
  void append(const Version& version);
  void put(std::int64_t log, std::int64_t start, ByteView bytes);
  void close_row(LogHead& head, ByteWriter& row);

  const Connection& connection_;
  std::unique_ptr<Statements> sql_;
  State state_, committed_;
  std::map<KeyspaceNumber, Touched> touched_;  // in this transaction
  bool is_dirty_ = false;
  std::atomic<FingerprintOf> fingerprint_of_{record_digest};
};

}  // namespace parley::storage
