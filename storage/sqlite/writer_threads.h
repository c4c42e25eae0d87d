// The two threads that write parley.db, with their queues: the writer, which commits, and the
// copier, which does most of each checkpoint.
#pragma once

#include <functional>
#include <string>

#include "storage/batch_queue.h"
#include "storage/sqlite/sqlite_writer.h"
#include "storage/store_context.h"

namespace parley::storage {

class WriterThreads {
 public:
  struct World {
    DiskRoom& room;
    const std::atomic<bool>& has_failed;     // the store
    std::function<void(Delivery&)> deliver;  // on the loop, in order
  };
  WriterThreads(const StoreContext& context, World world, const std::string& directory,
                Connection writing, Connection copying, std::uint64_t commits);
  ~WriterThreads() { stop(); }

  BatchQueue<WriteRequest>& queue() { return writes_; }
  const BatchQueue<WriteRequest>& queue() const { return writes_; }
  SqliteWriter& writer() { return writer_; }
  const SqliteWriter& writer() const { return writer_; }
  Counter& refused() { return metrics_.refused; }
  Duration disk_latency() const { return metrics_.commit_timer.latency(context_.now()); }
  // Commits all that waits, and takes nothing more.
  void stop();

 private:
  struct CopyLog {};
  SqliteWriter::World writer_world();
  std::function<void()> inline_commits();
  void copy(std::deque<CopyLog>& queue);

  const StoreContext& context_;
  const World world_;
  WriterMetrics metrics_;
  SqliteWriter writer_;
  const Connection copying_;
  BatchQueue<WriteRequest> writes_;
  BatchQueue<CopyLog> copier_;
  Gauge queued_;
};

}  // namespace parley::storage
