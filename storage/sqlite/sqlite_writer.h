// The writer: one batch of requests is one transaction, and the records in it are one row of the
// journal. Runs on the writer's thread (or inline); owns the only connection that writes.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <memory>

#include "base/codec.h"
#include "base/log.h"
#include "base/metric.h"
#include "storage/changes/change_writer.h"
#include "storage/disk/commit_timer.h"
#include "storage/disk/disk_room.h"
#include "storage/lost_records.h"
#include "storage/sqlite/sqlite_checkpoints.h"
#include "storage/sqlite/sqlite_rows.h"
#include "storage/write_request.h"

namespace parley::storage {

struct WriterMetrics {
  explicit WriterMetrics(MetricRegistry& metrics);
  Counter commits, updates, checkpoints, refused;
  Histogram commit_seconds;
  CommitTimer commit_timer;
};

class SqliteWriter {
 public:
  // The world as the writer sees it. All are called on its thread.
  struct World {
    std::function<Instant()> now;
    std::function<void(Delivery)> deliver;    // to the loop, in order
    std::function<void(const Error&)> fatal;  // at most once; nothing is delivered after it
    std::function<void(std::deque<WriteRequest>)> bury;  // destroyed on the loop, never answered
    std::function<void()> call_copier;                   // answered by LogCopied
  };
  // `commits`: how many the database has had.
  SqliteWriter(Connection connection, std::uint64_t commits, std::uint64_t checkpoint_pages,
               DiskRoom& room, World world, Logger log, WriterMetrics& metrics);
  ~SqliteWriter();

  // One group: takes requests from the front until all are done or the group is large in bytes;
  // what it leaves is to be run next.
  void run_batch(std::deque<WriteRequest>& queue);
  // A last checkpoint, so that the log is empty. After the last batch.
  void close();

  const Connection& connection() const { return connection_; }
  ChangeWriter& changes() { return changes_; }
  // From any thread.
  void set_long_reader(bool has_one) { checkpoints_.set_long_reader(has_one); }
  std::uint64_t bytes_on_disk() const { return bytes_on_disk_.load(std::memory_order_relaxed); }
  std::uint64_t commits() const { return commits_.load(std::memory_order_relaxed); }  // store.h

 private:
  // One request's work, written but not yet committed; or that of several appended records.
  struct Finished {
    std::size_t records = 0;
    std::function<void(const Error*)> answer;  // nullptr: success
  };
  struct Group {
    std::vector<Finished> finished;
    ByteWriter journal;  // entries
    std::size_t bytes = 0;
    std::uint64_t erased_bytes = 0;
    std::vector<NamedChange> named;
    LostRecords lost;
  };

  // All of the queue, which is empty then.
  void refuse(std::deque<WriteRequest>& queue, Delivery& delivery);
  // Nothing that was decided upon until now is written any more.
  void undo_records(Delivery& delivery);
  void write(std::deque<WriteRequest>& queue);
  void work(std::deque<WriteRequest>& queue, Group& group);
  void work_alone(WriterTask& task, Group& group);
  void commit(Group& group);
  void deliver(Delivery delivery);
  void deliver_committed(Group& group);
  void roll_back_full(const SqliteError& cause, Group& group, std::deque<WriteRequest>& queue);
  void fail_stop(const std::string& doing, const SqliteError& error);
  void bury(Group& group, std::deque<WriteRequest>& queue);

  // The function gives true once clients have waited long enough for a commit.
  std::function<bool()> time_limit() const;
  // False: there was nothing to delete.
  bool trim_journal(std::uint64_t to);

  void apply(AppendRecord& request, Group& group);
  void apply(TrimJournal& request, Group& group);
  void apply(ShrinkFile& request, Group& group);
  void apply(PutNamed& request, Group& group);
  void apply(WriterTask& request, Group& group);
  void apply(ConfigureLogs& request, Group& group);
  void apply(LogCopied&, Group&) {}  // heard before

  void hear_copier(std::deque<WriteRequest>& queue);
  void checkpointed(const std::optional<SqliteError>& error);
  void measure();
  std::int64_t file_bytes(int which) const;
  bool log_wastes_room() const;

  Connection connection_;
  Statement begin_, commit_;
  std::unique_ptr<WriterRows> rows_;
  ChangeWriter changes_{connection_};
  DiskRoom& room_;
  const World world_;
  const Logger log_;
  WriterMetrics& metrics_;

  bool failed_ = false;
  std::uint64_t era_ = 0;                     // of the records that came last
  std::uint64_t undone_era_ = 0;              // records up to this era are not written any more
  std::size_t new_rows_ = 0, new_bytes_ = 0;  // of the journal, since the last step of a trim
  bool is_trimming_ = false;
  Instant measured_{};
  std::int64_t log_bytes_ = 0;  // of its file, then
  DiskBudget budget_;           // when the batch began
  Checkpoints checkpoints_;
  std::vector<WriterTask> held_;  // those outside a transaction, until the copier is back
  std::atomic<std::uint64_t> bytes_on_disk_{0};
  std::atomic<std::uint64_t> commits_;
};

}  // namespace parley::storage
