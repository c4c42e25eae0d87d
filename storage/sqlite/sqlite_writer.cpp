#include "storage/sqlite/sqlite_writer.h"

#include <algorithm>

#include "storage/hints/hint_record.h"
#include "storage/journal_entry.h"
#include "storage/sqlite/sqlite_vacuum.h"

namespace parley::storage {
namespace {

// A transaction that has written so much is committed: whoever waits behind a huge value waits
// for one of them, not for a whole group.
constexpr std::size_t kMaxGroupBytes = 16_MiB;
// What one commit does for other work, while clients wait for it.
constexpr Duration kMaxTaskTime = 2ms;
// Rows of the journal that it takes away: each may free a chain of pages.
constexpr std::size_t kTrimmedRows = 256;
constexpr std::size_t kTrimmedBytes = 1_MiB;
constexpr Duration kMeasurePause = 100ms;
constexpr std::int64_t kAmpleRoom = 1024_MiB;  // more than is written in that time
// Free pages that a file keeps, since it would soon need them again.
constexpr std::uint64_t kIdleFreeBytes = 256_KiB;

template <typename T>
std::function<void(const Error*)> answer_with(Completion<T>& done, T value) {
  return [done = std::move(done), value](const Error* error) {
    error == nullptr ? done(value) : done(*error);
  };
}

bool is_outside_transaction(const WriteRequest& request) {
  const auto* task = std::get_if<WriterTask>(&request);
  return task != nullptr && !task->in_transaction;
}

template <typename Request>
constexpr bool kAnswered = requires(Request& request) {
  request.done;
};

// A buffer of this size need not grow, which would copy the entries again and again.
std::size_t expected_journal_bytes(const std::deque<WriteRequest>& queue) {
  std::size_t bytes = 0;
  for (const WriteRequest& request : queue) {
    if (bytes >= kMaxGroupBytes || is_outside_transaction(request)) break;
    const auto* record = std::get_if<AppendRecord>(&request);
    if (record != nullptr && record->version) bytes += entry_bytes(record->version);
  }
  return bytes;
}

}  // namespace

Error disk_full_error() {
  return {ErrorCode::DiskFull,
          "the disk is full: writes are refused until there is room "
          "(remove snapshots, delete keys, add nodes or enlarge the disk)"};
}

Error queue_full() {
  constexpr std::int64_t kRetryAfterMs = 50;
  return {ErrorCode::Overloaded, "the store's queue is full", kRetryAfterMs};
}

Error log_failure(const Logger& log, const std::string& doing, const SqliteError& error) {
  log.error("store.failed", {{"doing", doing}, {"code", error.code}, {"error", error.text}});
  return {error.corrupt() ? ErrorCode::Damaged : ErrorCode::Internal,
          "the store cannot " + doing + " any more: " + error.text};
}

WriterMetrics::WriterMetrics(MetricRegistry& metrics)
    : commits(metrics, "store_commits_total", "Transactions committed by the store."),
      updates(metrics, "store_updates_total", "Requests in the committed transactions."),
      checkpoints(metrics, "store_checkpoints_total", "Checkpoints of the write-ahead log."),
      refused(metrics, "store_refused_full_total", "Writes refused because the disk is full."),
      commit_seconds(metrics, "store_commit_seconds", "How long one COMMIT took.") {}

SqliteWriter::SqliteWriter(Connection connection, std::uint64_t commits,
                           std::uint64_t checkpoint_pages, DiskRoom& room, World world, Logger log,
                           WriterMetrics& metrics)
    : connection_(std::move(connection)),
      begin_(connection_, "BEGIN IMMEDIATE"),
      commit_(connection_, "COMMIT"),
      rows_(std::make_unique<WriterRows>(connection_)),
      room_(room),
      world_(std::move(world)),
      log_(log),
      metrics_(metrics),
      checkpoints_(connection_, checkpoint_pages, world_.call_copier, metrics.checkpoints),
      commits_(commits) {
  measure();
}

SqliteWriter::~SqliteWriter() = default;

void SqliteWriter::run_batch(std::deque<WriteRequest>& queue) {
  if (!failed_) hear_copier(queue);
  if (failed_) return world_.bury(std::exchange(queue, {}));
  write(queue);
  if (log_wastes_room()) checkpoints_.truncate_soon();
  if (!failed_) checkpointed(checkpoints_.go_on());
  if (failed_) return;
  try {
    measure();
  } catch (const SqliteError& error) {
    fail_stop("read", error);
  }
}

void SqliteWriter::write(std::deque<WriteRequest>& queue) {
  Group group;
  const char* doing = "write";
  try {
    budget_ = room_.look();
    if (budget_.is_exhausted) {
      Delivery delivery;
      refuse(queue, delivery);
      deliver(std::move(delivery));
    }
    if (queue.empty()) return;
    if (is_outside_transaction(queue.front())) {
      work_alone(std::get<WriterTask>(queue.front()), group);
      queue.pop_front();
      if (failed_) return bury(group, queue);
    } else {
      begin_.with().run();
      work(queue, group);
      doing = "commit";
      commit(group);
    }
  } catch (const SqliteError& error) {
    if (error.disk_full()) {
      roll_back_full(error, group, queue);
    } else {
      fail_stop(doing, error);
      bury(group, queue);
    }
    return;
  }
  room_.found_some();
  metrics_.commits.add();
  deliver_committed(group);
}

void SqliteWriter::work(std::deque<WriteRequest>& queue, Group& group) {
  group.journal = ByteWriter(expected_journal_bytes(queue));
  while (!queue.empty() && group.bytes < kMaxGroupBytes && !is_outside_transaction(queue.front())) {
    prefetch_ahead(queue);
    std::visit([&](auto& request) { apply(request, group); }, queue.front());
    queue.pop_front();
  }
}

// Its answer comes when the files have their new sizes, and the budget knows them.
void SqliteWriter::work_alone(WriterTask& task, Group& group) {
  if (checkpoints_.is_with_copier()) return held_.push_back(std::move(task));
  checkpoints_.truncate_soon();
  task.work(connection_);
  checkpointed(checkpoints_.go_on());
  measured_ = {};
  measure();
  group.finished.push_back({0, answer_with(task.done, Done{})});
}

// A copy of the directory that lacks what was committed after it was taken is told from the others'
// knowledge of this number. So it counts what clients may miss: records and hints.
void SqliteWriter::commit(Group& group) {
  if (group.lost.any()) {
    Bytes mark = rows_->named(LostRecords::kName).value_or("");
    group.lost.add_to(mark);
    rows_->put_named(LostRecords::kName, mark);
    group.named.push_back({LostRecords::kName, std::move(mark)});
  }
  changes_.before_commit(budget_.room() > 0);
  std::uint64_t count = commits();
  if (!group.journal.bytes().empty()) {
    rows_->append_journal(++count, group.journal.bytes());
    ++new_rows_;
    new_bytes_ += group.journal.bytes().size();
  }
  const Instant begin = world_.now();
  metrics_.commit_timer.begin(begin);
  commit_.with().run();
  const Instant end = world_.now();
  metrics_.commit_timer.end(end, group.journal.bytes().size());
  metrics_.commit_seconds.record(end - begin);
  commits_.store(count, std::memory_order_relaxed);
}

// --- no room ---

void SqliteWriter::undo_records(Delivery& delivery) {
  undone_era_ = era_;
  delivery.undone_era = era_;
}

void SqliteWriter::refuse(std::deque<WriteRequest>& queue, Delivery& delivery) {
  bool records = false;
  for (auto& request : queue) {
    if (const auto* record = std::get_if<AppendRecord>(&request)) {
      era_ = std::max(era_, record->era);
      if (record->era <= undone_era_) continue;
      records = true;
      continue;
    }
    std::visit(
        [&](auto& one) {
          if constexpr (kAnswered<std::decay_t<decltype(one)>>) {
            metrics_.refused.add();
            delivery.answers.push_back(
                {0, [done = std::move(one.done)] { done(disk_full_error()); }});
          }
        },
        request);
  }
  queue.clear();
  if (records) undo_records(delivery);
}

void SqliteWriter::roll_back_full(const SqliteError& cause, Group& group,
                                  std::deque<WriteRequest>& queue) {
  try {
    // SQLite may have rolled back by itself: only this flag tells.
    if (sqlite3_get_autocommit(connection_.get()) == 0) connection_.exec("ROLLBACK");
    if (cause.code == SQLITE_IOERR_SHMSIZE) cut_failed_commit(connection_);
  } catch (const SqliteError& error) {
    fail_stop("roll back", error);
    return bury(group, queue);
  }
  changes_.after_rollback();
  room_.found_none("write");
  measured_ = {};  // the log may have grown
  Delivery delivery;
  bool records = false;
  for (auto& finished : group.finished) {
    records = records || finished.records > 0;
    if (!finished.answer) continue;
    metrics_.refused.add();
    delivery.answers.push_back({0, [answer = std::exchange(finished.answer, nullptr)] {
                                  const Error error = disk_full_error();
                                  answer(&error);
                                }});
  }
  if (records) undo_records(delivery);
  refuse(queue, delivery);
  deliver(std::move(delivery));
  bury(group, queue);
}

// What is left is not answered: after a failure nobody knows what of it a restart will find, and
// after a full disk it is the rest of what was answered. What it owns belongs to the loop.
void SqliteWriter::bury(Group& group, std::deque<WriteRequest>& queue) {
  for (auto& finished : group.finished) {
    if (!finished.answer) continue;
    queue.emplace_back(PutNamed{{}, {}, [answer = std::move(finished.answer)](const Status&) {}});
  }
  if (!queue.empty()) world_.bury(std::exchange(queue, {}));
}

void SqliteWriter::fail_stop(const std::string& doing, const SqliteError& error) {
  failed_ = true;
  world_.fatal(log_failure(log_, doing, error));
}

// --- deliveries ---

void SqliteWriter::deliver(Delivery delivery) {
  if (delivery.answers.empty() && !delivery.undone_era) return;
  delivery.commits = commits();
  world_.deliver(std::move(delivery));
}

void SqliteWriter::deliver_committed(Group& group) {
  Delivery delivery;
  delivery.journal_bytes = group.journal.bytes().size();
  delivery.erased_bytes = group.erased_bytes;
  if (changes_.after_commit()) delivery.logs = changes_.heads();
  delivery.named = std::move(group.named);
  std::size_t updates = 0;
  for (Finished& finished : group.finished) {
    updates += std::max<std::size_t>(finished.records, 1);
    if (finished.records > 0) delivery.answers.push_back({finished.records, {}});
    if (finished.answer) {
      delivery.answers.push_back({0, [answer = std::move(finished.answer)] { answer(nullptr); }});
    }
  }
  metrics_.updates.add(updates);
  deliver(std::move(delivery));
}

// --- the requests ---

void SqliteWriter::apply(AppendRecord& request, Group& group) {
  era_ = std::max(era_, request.era);
  if (request.era <= undone_era_) return;  // the loop knows, or hears of it soon
  if (request.version) {
    append_entry(group.journal, request.version, request.replaced);
    group.bytes += entry_bytes(request.version);
    changes_.add(request.version);
    if (request.version.condition() == Condition::Missing)
      group.erased_bytes += entry_bytes(request.version) + request.replaced.bytes;
    if (request.version.condition() == Condition::Damaged)
      ++(is_hint_keyspace(request.version.key().keyspace) ? group.lost.hints : group.lost.records);
  }
  if (group.finished.empty() || group.finished.back().records == 0) group.finished.emplace_back();
  ++group.finished.back().records;
}

std::function<bool()> SqliteWriter::time_limit() const {
  return [this, begin = world_.now()] { return world_.now() - begin >= kMaxTaskTime; };
}

// Twice as much as was written meanwhile: otherwise the journal would grow as long as a load lasts.
bool SqliteWriter::trim_journal(std::uint64_t to) {
  if (!is_trimming_) new_rows_ = new_bytes_ = 0;
  const std::size_t rows = std::max(kTrimmedRows, 2 * std::exchange(new_rows_, 0));
  const std::size_t bytes = std::max(kTrimmedBytes, 2 * std::exchange(new_bytes_, 0));
  // The last row stays: its number counts the commits.
  const std::uint64_t last = std::max<std::uint64_t>(commits(), 1);
  if (to == 0) return false;
  // Its entries go after all others, which would otherwise be the newest if the marks were lost.
  const bool trimmed = rows_->trim_journal(std::min(to, last - 1), rows, bytes) > 0;
  if (!trimmed && !(to >= last && rows_->empty_journal_row(last))) return false;
  measured_ = {};  // there may be room again
  return true;
}

void SqliteWriter::apply(TrimJournal& request, Group& group) {
  is_trimming_ =
      vacuum_some(connection_, request.max_free_bytes, time_limit()) || trim_journal(request.to);
  // The file becomes smaller only at a checkpoint.
  const bool wastes_room = budget_.reusable > stored_number(budget_.max_reusable());
  if (!is_trimming_ && wastes_room && connection_.number("PRAGMA auto_vacuum") != 0) {
    checkpoints_.truncate_soon();
  }
  group.finished.push_back({0, answer_with(request.done, is_trimming_)});
}

void SqliteWriter::apply(ShrinkFile& request, Group& group) {
  const bool has_more =
      checkpoints_.is_under_way() || vacuum_some(connection_, kIdleFreeBytes, time_limit());
  if (!has_more) checkpoints_.truncate_soon();
  measured_ = {};
  group.finished.push_back({0, answer_with(request.done, has_more)});
}

void SqliteWriter::apply(WriterTask& request, Group& group) {
  request.work(connection_);
  group.finished.push_back({0, answer_with(request.done, Done{})});
}

void SqliteWriter::apply(PutNamed& request, Group& group) {
  rows_->put_named(request.name, request.value);
  group.bytes += request.name.size() + request.value.size();
  group.named.push_back({std::move(request.name), std::move(request.value)});
  group.finished.push_back({0, answer_with(request.done, Done{})});
}

void SqliteWriter::apply(ConfigureLogs& request, Group& group) {
  const bool has_more = changes_.configure(*request.wanted);
  group.finished.push_back({0, answer_with(request.done, has_more)});
}

// --- checkpoints ---

void SqliteWriter::hear_copier(std::deque<WriteRequest>& queue) {
  if (!checkpoints_.is_under_way()) return;
  const auto copied = std::find_if(queue.begin(), queue.end(), [](const WriteRequest& request) {
    return std::holds_alternative<LogCopied>(request);
  });
  if (copied == queue.end()) return;
  checkpoints_.copier_is_back();
  checkpointed(std::get<LogCopied>(*copied).error);
  queue.erase(copied);
  for (; !held_.empty(); held_.pop_back()) queue.emplace_front(std::move(held_.back()));
}

void SqliteWriter::checkpointed(const std::optional<SqliteError>& error) {
  if (!error) return;
  // Nothing is lost: it is all in the log still.
  if (error->disk_full()) return room_.found_none("checkpoint");
  fail_stop("checkpoint", *error);
}

void SqliteWriter::close() {
  if (!failed_) checkpointed(checkpoints_.close());
}

// Its file stays as large as the largest burst has made it.
bool SqliteWriter::log_wastes_room() const {
  const bool may_checkpoint = !budget_.is_exhausted && budget_.unused() >= 0;
  return budget_.room() < log_bytes_ && may_checkpoint &&
         log_bytes_ > std::clamp<std::int64_t>(budget_.free, 3_MiB, 8_MiB);
}

std::int64_t SqliteWriter::file_bytes(int which) const {
  sqlite3_file* file = nullptr;
  sqlite3_int64 size = 0;
  if (sqlite3_file_control(connection_.get(), "main", which, &file) != SQLITE_OK) return 0;
  if (file == nullptr || file->pMethods == nullptr) return 0;
  return file->pMethods->xFileSize(file, &size) == SQLITE_OK ? size : 0;
}

// Not after each commit: a file whose size was asked for has its inode written at its next change.
void SqliteWriter::measure() {
  const Instant now = world_.now();
  const bool is_due =
      now - measured_ >= kMeasurePause || (budget_.room() == 0 && !budget_.is_exhausted);
  if (!checkpoints_.sizes_may_have_changed() && !is_due) return;
  const std::int64_t database = file_bytes(SQLITE_FCNTL_FILE_POINTER);
  log_bytes_ = file_bytes(SQLITE_FCNTL_JOURNAL_POINTER);
  bytes_on_disk_.store(loaded_number(database + log_bytes_), std::memory_order_relaxed);
  if (!is_due && budget_.room() > kAmpleRoom) return;
  measured_ = now;
  const std::int64_t used =
      connection_.number("PRAGMA page_count") - connection_.number("PRAGMA freelist_count");
  room_.set_reusable(database - used * static_cast<std::int64_t>(kPageBytes));
}

}  // namespace parley::storage
