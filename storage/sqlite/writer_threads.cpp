#include "storage/sqlite/writer_threads.h"

#include <utility>

#include "base/hash.h"
#include "storage/hints/hint_record.h"

namespace parley::storage {
namespace {

// Nodes of one cluster, started together, would all stop for their checkpoints at the same time:
// up to an eighth more, by directory.
std::uint64_t checkpoint_pages(const StoreOptions& options, const std::string& directory) {
  const std::uint64_t pages = options.checkpoint_pages();
  return pages + hash64(directory) % (pages / 8 + 1);
}

std::function<void()> inline_schedule(const StoreContext& context, runtime::Task run) {
  if (!context.later) return {};
  return [&context, run = std::move(run)] { context.later(run); };
}

// The other requests are the store's own: one for each range's manifest, and one for each job.
bool is_write_of_caller(const WriteRequest& request) {
  return std::holds_alternative<AppendRecord>(request) || std::holds_alternative<PutNamed>(request);
}

// Hints are erased in bursts. If these counted, the writes of a few clients would wait for as many.
bool is_company(const WriteRequest& request) {
  const auto* append = std::get_if<AppendRecord>(&request);
  return append == nullptr || !append->version ||
         append->version.condition() != Condition::Missing ||
         !is_hint_keyspace(append->version.key().keyspace);
}

}  // namespace

WriterThreads::WriterThreads(const StoreContext& context, World world, const std::string& directory,
                             Connection writing, Connection copying, std::uint64_t commits)
    : context_(context),
      world_(std::move(world)),
      metrics_(context.metrics),
      writer_(std::move(writing), commits, checkpoint_pages(context.options, directory),
              world_.room, writer_world(), context.log, metrics_),
      copying_(std::move(copying)),
      writes_(
          {context.options.max_queued_writes(), context.options.max_queued_bytes(),
           context.options.max_commit_writes(), context.options.commit_delay(), false, "journal"},
          [this](auto& batch) {
            writer_.run_batch(batch);
            metrics_.commit_timer.end(context_.now(), 0);  // it may have committed nothing
          },
          inline_commits(), is_company),
      copier_(
          {.count_most = 1, .batch_most = 1, .in_background = true, .thread_name = "wal"},
          [this](auto& batch) { copy(batch); },
          inline_schedule(context, [this] { copier_.run_inline(); })),
      queued_(context.metrics, "store_write_queue", "Writes that wait for the writer.",
              [this] { return static_cast<double>(writes_.count(is_write_of_caller)); }) {}

// A simulated disk takes its time before the batch runs.
std::function<void()> WriterThreads::inline_commits() {
  if (!context_.later) return {};
  return [this] {
    metrics_.commit_timer.begin(context_.now());
    context_.later([this] { writes_.run_inline(); });
  };
}

void WriterThreads::stop() {
  copier_.stop();  // first, since the writer hears from it
  writes_.stop();
}

SqliteWriter::World WriterThreads::writer_world() {
  SqliteWriter::World world;
  world.now = context_.now;
  world.deliver = [this](Delivery delivery) {
    context_.post([this, sent = context_.now(), delivery = std::move(delivery)]() mutable {
      writes_.answered_after(context_.now() - sent);
      world_.deliver(delivery);
    });
  };
  world.fatal = context_.fatal;
  world.call_copier = [this] { copier_.push_always({}, 0); };
  world.bury = [this](std::deque<WriteRequest> requests) {
    context_.post([buried = std::make_shared<std::deque<WriteRequest>>(std::move(requests))] {});
  };
  return world;
}

void WriterThreads::copy(std::deque<CopyLog>& queue) {
  queue.clear();
  if (!world_.has_failed) writes_.push_always(LogCopied{copy_log(copying_)}, sizeof(WriteRequest));
}

}  // namespace parley::storage
