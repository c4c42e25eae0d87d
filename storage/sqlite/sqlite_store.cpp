// Builds the parts of the engine, connects them, and passes each call of Store on to one of them.
#include "storage/sqlite/sqlite_store.h"

#include <algorithm>
#include <list>

#include "storage/changes/change_keeper.h"
#include "storage/compaction/scrub.h"
#include "storage/compaction/write_throttle.h"
#include "storage/disk/directory_watch.h"
#include "storage/disk/write_check.h"
#include "storage/due/due_keeper.h"
#include "storage/hints/hint_keeper.h"
#include "storage/lost_records.h"
#include "storage/maintenance.h"
#include "storage/records/damage_marker.h"
#include "storage/sqlite/sqlite_admin.h"
#include "storage/sqlite/sqlite_parts.h"
#include "storage/sqlite/writer_threads.h"
#include "storage/store_life.h"

namespace parley::storage {
namespace {

class SqliteStore final : public Store {
 public:
  SqliteStore(std::unique_ptr<SqliteParts> parts, const SqliteSettings& settings,
              const std::string& directory, const StoreOptions& options, runtime::Loop& loop,
              Logger log, MetricRegistry& metrics, std::function<void(const Error&)> fatal);
  ~SqliteStore() override { close(); }

  void finish() override;
  void get(RecordKey key, Completion<Found> done) override {
    if (works()) loader_.get(key, std::move(done));
  }
  const Found* known(const RecordKey& key) override {
    return works() ? loader_.known(key) : nullptr;
  }
  void expect(Token token) override { memtable_.expect(token); }
  void update(RecordKey key, Decide decide, Durability durability,
              Completion<Updated> done) override {
    if (works()) updater_.update(key, std::move(decide), durability, std::move(done));
  }
  std::uint64_t known_digest(const RecordKey& key) override {
    return works() ? loader_.known_digest(key) : 0;
  }
  void replace(RecordKey key, std::uint64_t digest, Bytes value, Durability durability,
               Completion<Updated> done) override {
    if (works()) updater_.replace(key, digest, std::move(value), durability, std::move(done));
  }
  void after_commits(const std::function<void()>& done) override { commits_.after_commits(done); }

  void scan(RecordScan request, Completion<std::vector<ListedRecord>> done) override {
    if (works()) reader_.scan(std::move(request), std::move(done));
  }
  void sum_intervals(std::vector<KeyInterval> intervals,
                     Completion<std::vector<IntervalSum>> done) override {
    if (works()) reader_.sum_intervals(std::move(intervals), std::move(done));
  }
  void sum_page(KeyInterval interval, Completion<std::optional<std::uint64_t>> done) override {
    if (works()) reader_.sum_page(std::move(interval), std::move(done));
  }
  void split_interval(const KeyInterval& interval, std::size_t parts,
                      Completion<std::vector<RecordKey>> done) override {
    if (works()) reader_.split_interval(interval, parts, std::move(done));
  }
  void largest_tokens(KeyspaceNumber keyspace, std::size_t count,
                      const Completion<std::vector<TokenSize>>& done) override {
    if (works()) reader_.largest_tokens(keyspace, count, done);
  }

  std::uint64_t undone() const override { return commits_.undone(); }
  bool holds_data() const override { return state_.holds_data; }
  Duration disk_latency() const override { return threads_.disk_latency(); }
  bool is_behind() const override;
  std::uint64_t bytes_on_disk() const override {
    return threads_.writer().bytes_on_disk() + manifest_.entered_bytes() +
           manifest_.discarded_bytes();
  }
  Room room() override { return {loaded_number(budget_().room()), files_.capacity()}; }
  std::uint64_t commits() const override { return threads_.writer().commits(); }
  void observe(RecordObserver* observer) override { commits_.observe(observer); }
  std::vector<SlotDigest> take_slot_digests(KeyspaceNumber keyspace) override;
  Inventory& inventory() override { return state_.inventory; }
  ChangeLogs* change_logs() override { return &changes_; }
  DueIndex* due_index() override { return &due_; }
  StoreAdmin* admin() override { return &admin_; }

  void update_hint(HintKey key, bool sole, WallTime now, Decide decide,
                   Completion<Updated> done) override {
    if (works()) hints_.update(key, sole, now, std::move(decide), std::move(done));
  }
  void erase_hint(HintKey key, std::uint64_t digest, Completion<bool> done) override {
    if (works()) hints_.erase(key, digest, std::move(done));
  }
  void list_hints(NodeId target, std::optional<HintKey> after, std::size_t limit,
                  std::size_t bytes_limit, Completion<std::vector<HintRow>> done) override {
    if (works()) hints_.list(target, after, limit, bytes_limit, std::move(done));
  }
  void find_hints(RecordKey key, Completion<std::vector<HintRow>> done) override {
    if (works()) hints_.find(key, std::move(done));
  }
  void drop_hints(std::optional<NodeId> target, Completion<std::uint64_t> done) override {
    if (works()) hints_.drop(target, std::move(done));
  }
  const std::map<NodeId, HintTotals>& hint_totals() const override { return hints_.totals(); }

  std::optional<Bytes> named(ByteView name) const override;
  void put_named(Bytes name, Bytes value, Completion<Done> done) override;
  std::string write_failure() const override { return write_check_.failure(); }

 private:
  // After a failure no call is answered.
  bool works() const { return !life_.has_failed(); }
  void close();
  void deliver(Delivery& delivery);
  BallastSize wanted_ballast() const;
  void add_gauges();

  const std::unique_ptr<SqliteParts> parts_;
  Memtable& memtable_ = parts_->memtable;
  StoredState& state_ = parts_->state;
  const DataFiles files_;
  StoreLife life_;
  const StoreContext& context_ = life_.context();

  const std::function<DiskBudget()> budget_ = [this] {
    return room_.look(commits_.uncommitted_bytes(), memtable_.unflushed_bytes());
  };
  const ReportRot report_rot_ = [this](const RecordKey& key, std::uint64_t digest) {
    damage_.met(key, digest);
  };
  const CommitQueue::Write write_ = [this](WriteRequest&& request, std::size_t bytes) {
    threads_.queue().push_always(std::move(request), bytes);
  };
  const CommitQueue::Write write_throttled_ = [this](WriteRequest&& request, std::size_t bytes) {
    throttle_.write(std::move(request), bytes);
  };

  DiskRoom room_;
  WriterThreads threads_;
  WriteThrottle throttle_;
  CommitQueue commits_;
  Manifest manifest_;
  Ballast ballast_;
  Flusher flusher_;
  Reader reader_;
  RecordLoader loader_;
  RecordUpdater updater_;
  DamageMarker damage_;
  HintKeeper hints_;
  ChangeKeeper changes_;
  DueKeeper due_;
  Compactor compactor_;
  Scrub scrub_;
  FullCompaction full_compaction_;
  Maintenance maintenance_;
  SqliteAdmin admin_;
  DirectoryWatch watch_;
  WriteCheck write_check_;
  std::list<Gauge> gauges_;
};

SqliteStore::SqliteStore(std::unique_ptr<SqliteParts> parts, const SqliteSettings& settings,
                         const std::string& directory, const StoreOptions& options,
                         runtime::Loop& loop, Logger log, MetricRegistry& metrics,
                         std::function<void(const Error&)> fatal)
    : parts_(std::move(parts)),
      files_(settings, directory),
      life_(
          loop, settings, options, log, metrics,
          [this, fatal = std::move(fatal)](const Error& error) {
            if (fatal) fatal(watch_.interference().value_or(error));
          },
          [this](WriteRequest request) { write_(std::move(request), sizeof(WriteRequest)); }),
      room_([this] { return files_.free_bytes(); }, options.min_free_bytes(), context_.now, log),
      threads_(context_, {room_, life_.has_failed(), [this](Delivery& one) { deliver(one); }},
               directory, std::move(parts_->writing), std::move(parts_->copying),
               state_.journal.last_commit()),
      throttle_({loop, [this] { return std::max(flusher_.debt(), compactor_.debt()); }, write_},
                metrics),
      commits_(context_, memtable_, state_.inventory, threads_.refused(), write_throttled_),
      manifest_(context_, *parts_->files, std::move(state_.ranges.snapshots),
                state_.ranges.next_run_id, std::move(state_.ranges.replaced)),
      ballast_(context_, directory, manifest_, room_, [this] { return wanted_ballast(); }),
      flusher_(context_, memtable_, manifest_, room_, ballast_, budget_, std::move(state_.journal)),
      reader_(context_, manifest_, memtable_, std::move(parts_->reading), report_rot_,
              [this](auto runs) { compactor_.count_seeks(runs); }),
      loader_(context_, memtable_, reader_, report_rot_),
      updater_(context_, {memtable_, loader_, commits_, flusher_, threads_.refused(), budget_,
                          [this] { return threads_.queue().size(); }}),
      damage_(context_,
              {memtable_, loader_, commits_, state_.inventory, budget_,
               [this](const NodeId& target, std::size_t bytes) { hints_.rotted(target, bytes); }}),
      hints_(context_, {loader_, updater_, reader_, state_.inventory}, std::move(state_.hints),
             state_.opened),
      changes_(threads_.writer().changes(), reader_, write_throttled_,
               [this] { return !holds_data() && commits_.uncommitted_bytes() == 0; }),
      due_(context_, manifest_, memtable_, flusher_, report_rot_),
      compactor_(context_, manifest_, room_, ballast_, budget_, report_rot_),
      scrub_(context_, manifest_, flusher_, compactor_, report_rot_, named(Scrub::kName)),
      full_compaction_({context_, manifest_, flusher_, compactor_, budget_, directory}),
      maintenance_(context_, memtable_, flusher_, compactor_, full_compaction_,
                   [this] { return bytes_on_disk(); }),
      admin_({context_, *this, memtable_, manifest_, compactor_, full_compaction_,
              threads_.writer(), room_},
             directory),
      watch_(context_, directory, *parts_->files, parts_->vfs->overwrites(),
             state_.inventory.strays, [this] { close(); }),
      write_check_(context_, directory,
                   {[this] { return commits_.size() > 0; }, budget_, threads_.refused()}) {
  manifest_.on_changed([this](RangeNumber) {
    throttle_.release();
    ballast_.check();
  });
  add_gauges();
}

// A background job has up to a portion of either under way by itself.
bool SqliteStore::is_behind() const {
  constexpr std::size_t kManyReads = 256, kManyWrites = 1024;
  return flusher_.debt() > 0 || compactor_.debt() > 0 || reader_.unanswered() > kManyReads ||
         threads_.queue().size() > kManyWrites;
}

BallastSize SqliteStore::wanted_ballast() const {
  std::uint64_t max_flush = 0;
  for (RangeNumber range = 0; range < kRanges; ++range)
    max_flush = std::max(max_flush, memtable_.range(range).bytes());
  return CompactionPolicy{compactor_.shapes(), {}, budget_()}.ballast(max_flush);
}

void SqliteStore::add_gauges() {
  const auto add = [this](const char* name, const char* help, auto read) {
    gauges_.emplace_back(context_.metrics, name, help,
                         [read] { return static_cast<double>(read()); });
  };
  add("store_disk_bytes", "Bytes of the runs, the database and its log.",
      [this] { return bytes_on_disk(); });
  add("store_memory_bytes", "Bytes of the records and digests that are in memory.",
      [this] { return memtable_.bytes(); });
  add("store_unfolded_bytes", "The part of parley_store_memory_bytes that is not yet flushed.",
      [this] { return memtable_.unflushed_bytes(); });
  add("store_digest_bytes", "The part of parley_store_memory_bytes that caches digests.",
      [this] { return memtable_.digest_bytes(); });
  add("store_index_bytes", "Bytes of the filters and indexes of runs that are in memory.",
      [this] { return parts_->files->index_bytes(); });
  add("records_lost",
      "Salvages that may have lost records, and damaged records and hints, since `parley doctor "
      "--clear records_lost`.",
      [this] { return LostRecords::of(*this).total(); });
  add("stray_runs", "Runs that the manifest does not name, and that were set aside.", [this] {
    std::uint64_t runs = 0;
    for (const StrayFolder& folder : state_.inventory.strays) runs += folder.runs;
    return runs;
  });
  add("store_runs", "Runs of all ranges together.", [this] { return manifest_.run_count(); });
  add("store_free_bytes", "Free disk space until writes are refused.",
      [this] { return budget_().room(); });
  add("store_capacity_bytes", "Size of the data directory's file system.",
      [this] { return files_.capacity(); });
}

void SqliteStore::close() {
  finish();
  if (works()) threads_.writer().close();
}

void SqliteStore::finish() {
  watch_.stop();
  write_check_.stop();
  admin_.stop();
  maintenance_.stop();
  full_compaction_.stop();
  scrub_.stop();
  compactor_.stop();
  flusher_.stop();
  ballast_.stop();
  due_.stop();
  damage_.stop();
  reader_.stop();
  manifest_.stop();
  updater_.finish();
  if (works()) loader_.finish();
  throttle_.finish();
  threads_.stop();
}

void SqliteStore::deliver(Delivery& delivery) {
  const auto alive = context_.alive;
  if (delivery.undone_era && !commits_.undo()) return;
  for (NamedChange& change : delivery.named) state_.named[change.name] = std::move(change.value);
  if (parts_->backup && !delivery.named.empty()) parts_->backup->save(state_.named);
  std::size_t records = 0;
  for (const Answer& answer : delivery.answers) records += answer.records;
  if (records > 0) write_check_.on_commit(delivery.journal_bytes > 0);
  if (!commits_.commit(records, delivery.commits)) return;
  if (delivery.journal_bytes > 0) {
    state_.holds_data = true;
    flusher_.committed(delivery.commits, delivery.journal_bytes);
    maintenance_.wrote(delivery.journal_bytes, delivery.erased_bytes);
    ballast_.check_later();
  }
  memtable_.make_room();
  if (delivery.logs) changes_.committed(std::move(*delivery.logs));
  for (const Answer& answer : delivery.answers) {
    if (!*alive || !commits_.answer(answer.records)) return;
    if (answer.task) answer.task();
  }
}

std::vector<SlotDigest> SqliteStore::take_slot_digests(KeyspaceNumber keyspace) {
  auto sums = state_.slot_sums.extract(keyspace);
  return sums ? std::move(sums.mapped()) : std::vector<SlotDigest>();
}

std::optional<Bytes> SqliteStore::named(ByteView name) const {
  const auto found = state_.named.find(name);
  if (found == state_.named.end()) return std::nullopt;
  return found->second;
}

void SqliteStore::put_named(Bytes name, Bytes value, Completion<Done> done) {
  const std::size_t bytes = sizeof(WriteRequest) + name.size() + value.size();
  if (!works()) return;
  if (threads_.queue().push(PutNamed{std::move(name), std::move(value), done}, bytes)) return;
  context_.post([done] { done(queue_full()); });
}

}  // namespace

Result<std::unique_ptr<Store>> open_sqlite_store_with(const SqliteSettings& settings,
                                                      const std::string& directory,
                                                      const StoreOptions& options,
                                                      runtime::Loop& loop, Logger log,
                                                      MetricRegistry& metrics,
                                                      std::function<void(const Error&)> fatal) {
  auto parts = open_parts(settings, directory, options, loop.wall(), log, metrics);
  if (!parts) return parts.error();
  try {
    return std::unique_ptr<Store>(std::make_unique<SqliteStore>(
        std::move(*parts), settings, directory, options, loop, log, metrics, std::move(fatal)));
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
