#include "storage/sqlite/sqlite_store.h"

#include <chrono>

#include "base/hash.h"
#include "storage/batch_queue.h"
#include "storage/changes/change_keeper.h"
#include "storage/disk/data_directory.h"
#include "storage/hints/hint_keeper.h"
#include "storage/maintenance.h"
#include "storage/memtable/record_keeper.h"
#include "storage/reclaimer.h"
#include "storage/sqlite/sqlite_glance.h"
#include "storage/sqlite/sqlite_parts.h"
#include "storage/sqlite/sqlite_reader.h"
#include "storage/sqlite/sqlite_settings.h"
#include "storage/sqlite/sqlite_surveyor.h"
#include "storage/sqlite/sqlite_writer.h"

namespace parley::storage {
namespace {

std::function<Instant()> clock_of(const SqliteSettings& settings, runtime::Loop& loop) {
  if (settings.threads == StoreThreads::Inline) return [&loop] { return loop.now(); };
  // The loop's clock may only be asked on the loop.
  return [] { return Instant{std::chrono::steady_clock::now().time_since_epoch()}; };
}

class SqliteStore final : public Store {
 public:
  SqliteStore(SqliteParts&& parts, const SqliteSettings& settings, const std::string& directory,
              const StoreOptions& options, runtime::Loop& loop, Logger log, MetricRegistry& metrics,
              std::function<void(const Error&)> fatal);
  ~SqliteStore() override;

  void finish() override;
  void get(RecordKey key, Completion<Found> done) override {
    if (!shared_->stopped) records_.get(key, std::move(done));
  }
  void update(RecordKey key, Decide decide, Durability durability,
              Completion<Updated> done) override;
  const Found* known(const RecordKey& key) override {
    return shared_->stopped ? nullptr : records_.known(key);
  }
  void expect(Token token) override { records_.expect(token); }
  void after_commits(const std::function<void()>& done) override { records_.after_commits(done); }
  std::uint64_t known_digest(const RecordKey& key) override {
    return shared_->stopped ? 0 : records_.known_digest(key);
  }
  void replace(RecordKey key, std::uint64_t digest, Bytes value, Durability durability,
               Completion<Updated> done) override;
  void list_slot(KeyspaceNumber keyspace, Slot slot, std::optional<RecordKey> after,
                 std::size_t limit, Completion<std::vector<ListedKey>> done) override;
  void list_records(KeyspaceNumber keyspace, std::optional<RecordKey> after, std::size_t limit,
                    std::size_t bytes_limit, Completion<std::vector<ListedRecord>> done) override;
  void scan_records(const RecordKey& after, std::size_t limit, std::size_t bytes_limit,
                    const DetailOf& detail, Completion<std::vector<ListedRecord>> done) override;
  std::uint64_t undone() const override { return undone_; }
  bool holds_data() const override { return holds_data_; }
  std::uint64_t bytes_on_disk() const override { return writer_.bytes_on_disk(); }
  Room room() override { return {loaded_number(records_.budget().room()), disk_bytes_of(path_)}; }
  std::uint64_t commits() const override { return writer_.commits(); }
  void observe(RecordObserver* observer) override { records_.observe(observer); }
  void when_surveyed(const std::function<void()>& done) override {
    records_.survey().is_over() ? done() : surveyor_->when_over(done);
  }
  std::vector<SlotDigest> take_slot_digests(KeyspaceNumber keyspace) override {
    return records_.survey().take_sums(keyspace);
  }
  Inventory& inventory() override { return records_.memory().inventory(); }
  ChangeLogs* change_logs() override { return &changes_; }

  void update_hint(HintKey key, bool sole, WallTime now, Decide decide,
                   Completion<Updated> done) override;
  void erase_hint(HintKey key, std::uint64_t digest, Completion<bool> done) override {
    if (!shared_->stopped) hints_.erase(key, digest, std::move(done));
  }
  void list_hints(NodeId target, std::optional<HintKey> after, std::size_t limit,
                  std::size_t bytes_limit, Completion<std::vector<HintRow>> done) override;
  void find_hints(RecordKey key, Completion<std::vector<HintRow>> done) override {
    if (!shared_->stopped) hints_.find(key, std::move(done));
  }
  void drop_hints(std::optional<NodeId> target, Completion<std::uint64_t> done) override {
    if (!shared_->stopped) hints_.drop(target, std::move(done));
  }
  const std::map<NodeId, HintTotals>& hint_totals() const override { return hints_.totals(); }

  std::optional<Bytes> named(ByteView name) const override;
  void put_named(Bytes name, Bytes value, Completion<Done> done) override;

 private:
  // Shared with tasks that wait on the loop: they do nothing once the store is gone. Loop only,
  // but for the atomic.
  struct Shared {
    bool alive = true;
    std::atomic<bool> stopped{false};  // fail-stop: nothing is promised any more
  };
  struct CopyLog {};
  void copy(std::deque<CopyLog>& queue);
  SqliteWriter::World writer_world(const SqliteSettings& settings);
  SqliteReader::World reader_world(const SqliteSettings& settings);
  RecordKeeper::World records_world();
  void go_on_surveying(Connection connection, const SqliteSettings& settings, const Logger& log);
  template <typename Queue>
  std::function<void()> schedule(const SqliteSettings& settings, std::unique_ptr<Queue>& queue);
  // Runs `task` on the loop unless the store is gone by then. From any thread.
  void post(runtime::Task task) const;
  void stop_for_good(const Error& error);
  void deliver(const std::shared_ptr<Shared>& shared, Delivery& delivery);
  void tell(const Change& change);
  void queue_read(ReadRequest&& request);

  // Constant after construction.
  runtime::Loop& loop_;
  const std::shared_ptr<Shared> shared_ = std::make_shared<Shared>();
  const std::function<void(const Error&)> fatal_;
  const std::string path_;  // of the directory; empty if it is not on this machine
  std::unique_ptr<DirectoryLock> lock_;
  std::unique_ptr<ReadAhead> ahead_;
  std::unique_ptr<SyncCountVfs> vfs_;

  // Loop only.
  StoredState state_;
  bool holds_data_;
  std::size_t unanswered_reads_ = 0;
  std::atomic<std::uint64_t> undone_{0};  // read by any thread

  WriterMetrics writer_metrics_;
  DiskRoom room_;
  SqliteWriter writer_;
  const Connection copying_;
  SqliteReader reader_;
  std::unique_ptr<SqliteGlance> glance_;  // loop only; may be none
  RecordKeeper records_;                  // loop only
  HintKeeper hints_;                      // loop only
  ChangeKeeper changes_{writer_.changes(), records_world(),
                        [this] { return !holds_data_ && !records_.has_uncommitted(); }};
  // Last, so that the threads end before what they use.
  std::unique_ptr<BatchQueue<WriteRequest>> writes_;
  std::unique_ptr<BatchQueue<ReadRequest>> reads_;
  std::unique_ptr<BatchQueue<CopyLog>> copier_;
  std::unique_ptr<SqliteSurveyor> surveyor_;  // none if the start has finished the survey
  Maintenance maintenance_;
  Reclaimer reclaimer_{loop_, records_.memory(), records_world().read};
  Gauge write_queue_, read_queue_, disk_bytes_, memory_bytes_, unfolded_bytes_, digest_bytes_;
  Gauge free_bytes_, capacity_bytes_, surveyed_;
};

// Nodes of one cluster, started together, would all stop for their checkpoints at the same time:
// up to an eighth more, by directory.
std::uint64_t checkpoint_pages(const StoreOptions& options, const std::string& directory) {
  const std::uint64_t pages = options.checkpoint_pages();
  return pages + hash64(directory) % (pages / 8 + 1);
}

RecordKeeper::Limits record_limits(const StoreOptions& options) {
  return {options.write_queue_most(), options.queued_bytes_most(), options.read_queue_most(),
          options.memory_bytes()};
}

SqliteStore::SqliteStore(SqliteParts&& parts, const SqliteSettings& settings,
                         const std::string& directory, const StoreOptions& options,
                         runtime::Loop& loop, Logger log, MetricRegistry& metrics,
                         std::function<void(const Error&)> fatal)
    : loop_(loop),
      fatal_(std::move(fatal)),
      path_(settings.real_directory ? directory : ""),
      lock_(std::move(parts.lock)),
      ahead_(std::move(parts.ahead)),
      vfs_(std::move(parts.vfs)),
      state_(std::move(parts.state)),
      holds_data_(parts.memory.may_have_records() || !state_.hints.totals().empty()),
      writer_metrics_(metrics),
      room_([free_bytes = settings.free_bytes ? settings.free_bytes : free_bytes_of,
             directory] { return free_bytes(directory); },
            options.free_bytes_least(), clock_of(settings, loop_), log),
      writer_(std::move(parts.writing), state_.commits, checkpoint_pages(options, directory), room_,
              writer_world(settings), log, writer_metrics_, settings.summarize),
      copying_(std::move(parts.copying)),
      reader_(std::move(parts.reading), reader_world(settings)),
      glance_(parts.glancing.get() == nullptr
                  ? nullptr
                  : std::make_unique<SqliteGlance>(
                        std::move(parts.glancing),
                        [this](runtime::Task task) { post(std::move(task)); }, metrics)),
      records_(std::move(parts.memory), state_.marks, {state_.commits, state_.journal_bytes},
               record_limits(options), room_, writer_metrics_.refused, records_world()),
      hints_(records_, std::move(state_.hints), state_.opened, records_world().post),
      writes_(std::make_unique<BatchQueue<WriteRequest>>(
          QueueLimits{options.write_queue_most(), options.queued_bytes_most(), options.group_most(),
                      options.gather()},
          [this](auto& queue) { writer_.run_batch(queue); }, schedule(settings, writes_))),
      reads_(std::make_unique<BatchQueue<ReadRequest>>(
          QueueLimits{options.read_queue_most(), options.queued_bytes_most(), 256, Duration{0}},
          [this](auto& queue) { reader_.run_batch(queue); }, schedule(settings, reads_))),
      copier_(std::make_unique<BatchQueue<CopyLog>>(
          QueueLimits{.count_most = 1, .batch_most = 1, .in_background = true},
          [this](auto& queue) { copy(queue); }, schedule(settings, copier_))),
      maintenance_(
          {loop, records_,
           [this](Maintain step) { writes_->push_always(std::move(step), sizeof(Maintain)); },
           [this] { return writer_.bytes_on_disk(); }, log},
          state_.is_migrating, metrics),
      write_queue_(metrics, "store_write_queue", "Writes that wait for the writer.",
                   [this] { return static_cast<double>(writes_->size()); }),
      read_queue_(metrics, "store_read_queue", "Reads that wait for the reader.",
                  [this] { return static_cast<double>(reads_->size()); }),
      disk_bytes_(metrics, "store_disk_bytes", "Bytes of the database and its log.",
                  [this] { return static_cast<double>(bytes_on_disk()); }),
      memory_bytes_(metrics, "store_memory_bytes",
                    "Bytes of the records and digests that are in memory.",
                    [this] { return static_cast<double>(records_.memory().bytes()); }),
      unfolded_bytes_(metrics, "store_unfolded_bytes",
                      "The part of parley_store_memory_bytes that is not yet flushed to the table.",
                      [this] { return static_cast<double>(records_.memory().unfolded_bytes()); }),
      digest_bytes_(metrics, "store_digest_bytes",
                    "The part of parley_store_memory_bytes that caches digests.",
                    [this] { return static_cast<double>(records_.memory().digest_bytes()); }),
      free_bytes_(metrics, "store_free_bytes", "Room on the disk until writes are refused.",
                  [this] { return static_cast<double>(records_.budget().room()); }),
      capacity_bytes_(metrics, "store_capacity_bytes", "Size of the data directory's file system.",
                      [this] { return static_cast<double>(disk_bytes_of(path_)); }),
      surveyed_(metrics, "store_surveyed_ratio",
                "Share of the table that was read since the start. Anti-entropy waits for 1.",
                [this] { return records_.survey().share_passed(); }) {
  if (state_.surveyed_to) go_on_surveying(std::move(parts.surveying), settings, log);
  when_surveyed([this] {
    if (ahead_ != nullptr) ahead_->stop();
  });
}

SqliteStore::~SqliteStore() {
  shared_->alive = false;
  finish();
  glance_.reset();  // its transaction would keep the log from being truncated
  if (!shared_->stopped) writer_.close();
}

void SqliteStore::finish() {
  reclaimer_.stop();
  if (surveyor_ != nullptr) surveyor_->stop();
  // Before the writer, which hears from both.
  reads_->stop();
  copier_->stop();
  if (!shared_->stopped) {
    records_.finish([this](const RecordKey& key) { return reader_.record(key); });
  }
  writes_->stop();
}

// --- between the threads ---

void SqliteStore::post(runtime::Task task) const {
  loop_.post([shared = shared_, task = std::move(task)] {
    if (shared->alive) task();
  });
}

template <typename Queue>
std::function<void()> SqliteStore::schedule(const SqliteSettings& settings,
                                            std::unique_ptr<Queue>& queue) {
  if (settings.threads == StoreThreads::Real) return {};
  if (!settings.batch_time) return [this, &queue] { post([&queue] { queue->run_inline(); }); };
  return [this, &queue, batch_time = settings.batch_time] {
    loop_.start_timer(loop_.now() + batch_time(), [shared = shared_, &queue] {
      if (shared->alive) queue->run_inline();
    });
  };
}

SqliteWriter::World SqliteStore::writer_world(const SqliteSettings& settings) {
  SqliteWriter::World world;
  world.now = clock_of(settings, loop_);
  world.deliver = [this, now = world.now](Delivery delivery) {
    post([this, now, sent = now(), delivery = std::move(delivery)]() mutable {
      writes_->answered_after(now() - sent, records_.has_heavy_fold());
      deliver(shared_, delivery);
    });
  };
  world.fatal = [this](const Error& error) { stop_for_good(error); };
  world.call_copier = [this] { copier_->push_always({}, 0); };
  world.take_late_records = [this](std::deque<WriteRequest>& batch) {
    writes_->take_more(batch, [](const WriteRequest& request) {
      return std::holds_alternative<AppendRecord>(request);
    });
  };
  world.bury = [this](std::deque<WriteRequest> queue) {
    loop_.post([buried = std::make_shared<std::deque<WriteRequest>>(std::move(queue))] {});
  };
  return world;
}

void SqliteStore::copy(std::deque<CopyLog>& queue) {
  queue.clear();
  if (!shared_->stopped) writes_->push_always(LogCopied{copy_log(copying_)}, sizeof(WriteRequest));
}

RecordKeeper::World SqliteStore::records_world() {
  RecordKeeper::World world;
  world.post = [this](runtime::Task task) { post(std::move(task)); };
  world.write = [this](WriteRequest&& request, std::size_t bytes) {
    writes_->push_always(std::move(request), bytes);
  };
  world.writes = [this] { return writes_->size(); };
  world.read = [this](ReadRequest request) { queue_read(std::move(request)); };
  world.glance = [this](const RecordKey& key) {
    return glance_ == nullptr ? std::nullopt : glance_->record(key);
  };
  world.undone = [this] { ++undone_; };
  world.alive = std::shared_ptr<const bool>(shared_, &shared_->alive);
  return world;
}

// Every read counts, also that for an update, until just before its answer. So one that goes on
// from its answer finds room.
void SqliteStore::queue_read(ReadRequest&& request) {
  if (unanswered_reads_ >= records_.limits().reads_most) {
    const auto refuse = [this](auto& one) { post([done = one.done] { done(queue_full()); }); };
    return std::visit(refuse, request);
  }
  ++unanswered_reads_;
  reads_->push_always(std::move(request), sizeof(ReadRequest));
}

SqliteReader::World SqliteStore::reader_world(const SqliteSettings& settings) {
  SqliteReader::World world;
  world.now = clock_of(settings, loop_);
  world.deliver = [this](std::vector<Answer> answers) {
    post([this, shared = shared_, answers = std::move(answers)] {
      for (const Answer& answer : answers) {
        --unanswered_reads_;
        answer.task();
        if (!shared->alive) return;
      }
      if (!maintenance_.is_migrating()) reclaimer_.begin_if_due();
    });
  };
  world.ask_again = [this](GetRecord get) { queue_read(std::move(get)); };
  world.mark = [this](WriteRequest request) {
    (void)writes_->push(std::move(request), sizeof(WriteRequest));
  };
  world.fatal = [this](const Error& error) { stop_for_good(error); };
  return world;
}

void SqliteStore::go_on_surveying(Connection connection, const SqliteSettings& settings,
                                  const Logger& log) {
  SqliteSurveyor::World world;
  world.post = [this](runtime::Task task) { post(std::move(task)); };
  if (settings.threads == StoreThreads::Inline) {
    world.later = [this, time = settings.survey_time](const runtime::Task& task) {
      loop_.start_timer(loop_.now() + time, [shared = shared_, task] {
        if (shared->alive) task();
      });
    };
  }
  world.take = [this](const SurveyPage& page) { records_.take_page(page); };
  world.fatal = [this](const Error& error) { stop_for_good(error); };
  world.log = log;
  log.info("store.survey_goes_on", {});
  surveyor_ = std::make_unique<SqliteSurveyor>(
      std::move(connection), *state_.surveyed_to,
      TableWalk::Pages{settings.survey_rows, clock_of(settings, loop_)}, std::move(world));
}

void SqliteStore::stop_for_good(const Error& error) {
  if (shared_->stopped.exchange(true)) return;
  post([this, error] {
    if (fatal_) fatal_(error);
  });
}

void SqliteStore::deliver(const std::shared_ptr<Shared>& shared, Delivery& delivery) {
  // NOLINTNEXTLINE(performance-unnecessary-copy-initialization): a completion may destroy the store
  const std::shared_ptr<Shared> kept = shared;
  if (delivery.undone_era) records_.undo();
  if (!kept->alive) return;
  for (const Change& change : delivery.changes) {
    tell(change);
    if (!kept->alive) return;
  }
  std::size_t records = 0;
  for (const Answer& answer : delivery.answers) records += answer.records;
  if (!records_.commit(records)) return;
  if (delivery.journal_bytes > 0) holds_data_ = true;
  if (delivery.logs) changes_.committed(std::move(*delivery.logs));
  if (delivery.commits > 0) records_.wrote(delivery.commits, delivery.journal_bytes);
  if (delivery.journal_bytes > 0) maintenance_.wrote(delivery.journal_bytes);
  for (const Answer& answer : delivery.answers) {
    if (answer.records > 0 && !records_.answer(answer.records)) return;
    if (answer.task) answer.task();
    if (!kept->alive) return;
  }
  if (!maintenance_.is_migrating()) reclaimer_.begin_if_due();
}

void SqliteStore::tell(const Change& change) {
  if (const auto* marked = std::get_if<RecordMarked>(&change)) {
    records_.marked(*marked);
  } else {
    const auto& named = std::get<NamedChange>(change);
    if (named.after) {
      state_.named[named.name] = *named.after;
    } else {
      state_.named.erase(named.name);
    }
    if (state_.backup) state_.backup->save(state_.named);
  }
}

// --- the interface ---

void SqliteStore::update(RecordKey key, Decide decide, Durability durability,
                         Completion<Updated> done) {
  if (shared_->stopped) return;
  records_.update(std::move(key), std::move(decide), durability, std::move(done));
}

void SqliteStore::replace(RecordKey key, std::uint64_t digest, Bytes value, Durability durability,
                          Completion<Updated> done) {
  if (shared_->stopped) return;
  records_.replace(key, digest, std::move(value), durability, std::move(done));
}

void SqliteStore::list_slot(KeyspaceNumber keyspace, Slot slot, std::optional<RecordKey> after,
                            std::size_t limit, Completion<std::vector<ListedKey>> done) {
  if (shared_->stopped) return;
  records_.list_slot(keyspace, slot, std::move(after), limit, std::move(done));
}

void SqliteStore::list_records(KeyspaceNumber keyspace, std::optional<RecordKey> after,
                               std::size_t limit, std::size_t bytes_limit,
                               Completion<std::vector<ListedRecord>> done) {
  if (shared_->stopped) return;
  records_.list_records(keyspace, std::move(after), limit, bytes_limit, {}, std::move(done));
}

void SqliteStore::scan_records(const RecordKey& after, std::size_t limit, std::size_t bytes_limit,
                               const DetailOf& detail, Completion<std::vector<ListedRecord>> done) {
  if (shared_->stopped) return;
  records_.list_records(after.keyspace, after, limit, bytes_limit, detail, std::move(done));
}

void SqliteStore::update_hint(HintKey key, bool sole, WallTime now, Decide decide,
                              Completion<Updated> done) {
  if (!shared_->stopped) hints_.update(key, sole, now, std::move(decide), std::move(done));
}

void SqliteStore::list_hints(NodeId target, std::optional<HintKey> after, std::size_t limit,
                             std::size_t bytes_limit, Completion<std::vector<HintRow>> done) {
  if (!shared_->stopped) hints_.list(target, after, limit, bytes_limit, std::move(done));
}

std::optional<Bytes> SqliteStore::named(ByteView name) const {
  const auto found = state_.named.find(name);
  if (found == state_.named.end()) return std::nullopt;
  return found->second;
}

void SqliteStore::put_named(Bytes name, Bytes value, Completion<Done> done) {
  const std::size_t bytes = sizeof(WriteRequest) + name.size() + value.size();
  if (shared_->stopped) return;  // never answered, as everything since the failure
  if (writes_->push(PutNamed{std::move(name), std::move(value), done}, bytes)) return;
  post([done] { done(queue_full()); });
}

}  // namespace

Result<std::unique_ptr<Store>> open_sqlite_store_with(const SqliteSettings& settings,
                                                      const std::string& directory,
                                                      const StoreOptions& options,
                                                      runtime::Loop& loop, Logger log,
                                                      MetricRegistry& metrics,
                                                      std::function<void(const Error&)> fatal) {
  auto parts =
      open_parts(settings, directory, options, clock_of(settings, loop), loop.wall(), log, metrics);
  if (!parts) return parts.error();
  try {
    return std::unique_ptr<Store>(std::make_unique<SqliteStore>(
        std::move(**parts), settings, directory, options, loop, log, metrics, std::move(fatal)));
  } catch (const SqliteError& error) {
    return open_error(database_in(directory), error);
  }
}

Result<std::unique_ptr<Store>> open_sqlite_store(const std::string& directory,
                                                 const StoreOptions& options, runtime::Loop& loop,
                                                 Logger log, MetricRegistry& metrics,
                                                 std::function<void(const Error&)> fatal) {
  return open_sqlite_store_with({}, directory, options, loop, log, metrics, std::move(fatal));
}

}  // namespace parley::storage
