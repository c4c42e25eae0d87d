#include "storage/sqlite/sqlite_checkpoints.h"

#include <algorithm>
#include <array>
#include <utility>

#include "storage/sqlite/sqlite_schema.h"

namespace parley::storage {
namespace {

// Throws. False: a reader was in the way; there is a next time.
bool checkpoint(const Connection& connection, int mode) {
  const int code = sqlite3_wal_checkpoint_v2(connection.get(), "main", mode, nullptr, nullptr);
  if (code == SQLITE_OK) return true;
  if (SqliteError{code, {}}.busy()) return false;
  connection.fail(code);
}

}  // namespace

std::optional<SqliteError> copy_log(const Connection& connection) {
  try {
    checkpoint(connection, SQLITE_CHECKPOINT_PASSIVE);
  } catch (const SqliteError& error) {
    return error;
  }
  // SQLite syncs the database only if it has reached the end of the log.
  sqlite3_file* file = nullptr;
  sqlite3_file_control(connection.get(), "main", SQLITE_FCNTL_FILE_POINTER, &file);
  const int code = file->pMethods->xSync(file, SQLITE_SYNC_NORMAL);
  if (code == SQLITE_OK) return std::nullopt;
  // Never a lack of room: the pages count as copied.
  return SqliteError{SQLITE_IOERR_FSYNC, sqlite3_errstr(code)};
}

// The layouts are those of SQLite's "WAL-mode File Format".
void cut_failed_commit(const Connection& writing) {
  constexpr int kIndexRegionBytes = 32768, kFrameCountWord = 4;
  constexpr std::int64_t kLogHeaderBytes = 32, kFrameBytes = 24 + kPageBytes;
  const auto check = [](int code) {
    if (code != SQLITE_OK) throw SqliteError{code, sqlite3_errstr(code)};
  };
  sqlite3_file *database = nullptr, *log = nullptr;
  check(sqlite3_file_control(writing.get(), "main", SQLITE_FCNTL_FILE_POINTER, &database));
  check(sqlite3_file_control(writing.get(), "main", SQLITE_FCNTL_JOURNAL_POINTER, &log));
  volatile void* index = nullptr;
  check(database->pMethods->xShmMap(database, 0, kIndexRegionBytes, 0, &index));
  if (index == nullptr) throw SqliteError{SQLITE_IOERR_SHMMAP, "the log has no index"};
  const std::int64_t frames = static_cast<volatile std::uint32_t*>(index)[kFrameCountWord];
  const std::int64_t end = kLogHeaderBytes + frames * kFrameBytes;
  constexpr std::array<char, 16> kZeros{};  // a log that was not written to is not synced
  check(log->pMethods->xWrite(log, kZeros.data(), kZeros.size(), end));
  check(log->pMethods->xTruncate(log, end));
  check(log->pMethods->xSync(log, SQLITE_SYNC_NORMAL));
}

Checkpoints::Checkpoints(const Connection& writing, std::uint64_t pages,
                         std::function<void()> call_copier, Counter& made)
    : writing_(writing),
      pages_(pages),
      call_copier_(std::move(call_copier)),
      made_(made),
      due_at_(pages) {
  sqlite3_wal_hook(
      writing_.get(),
      [](void* self, sqlite3*, const char*, int log_pages) {
        auto& own = *static_cast<Checkpoints*>(self);
        const auto count = static_cast<std::uint64_t>(log_pages);
        // Fewer than before: the log began anew.
        if (count < own.log_pages_) own.due_at_ = own.pages_;
        own.log_pages_ = count;
        if (count > own.longest_) own.sizes_changed_ = true;
        own.longest_ = std::max(own.longest_, count);
        return SQLITE_OK;
      },
      this);
}

std::optional<SqliteError> Checkpoints::go_on() {
  if (step_ == Step::Copier) return std::nullopt;
  const bool is_copied = std::exchange(step_, Step::None) == Step::Writer;
  if (is_copied) sizes_changed_ = true;
  if (std::exchange(truncates_, false)) {
    sizes_changed_ = true;
    log_pages_ = 0;  // so the copier is not called before the next commit
    due_at_ = pages_;
    return make(SQLITE_CHECKPOINT_TRUNCATE);
  }
  if (log_pages_ < due_at_) {
    if (is_copied) made_.add();  // the copier reached the end, and the log has begun anew
    return std::nullopt;
  }
  if (!is_copied) {
    step_ = Step::Copier;
    call_copier_();
    return std::nullopt;
  }
  due_at_ = log_pages_ + pages_ / 4;
  // PASSIVE copies what no reader holds back and waits for nobody; once all is copied the next
  // commit starts the log anew. Under readers without a gap it never would: then RESTART waits
  // for them (their transactions are short), and a log that has grown far gives back its space.
  return make(log_pages_ < 4 * pages_    ? SQLITE_CHECKPOINT_PASSIVE
              : log_pages_ < 16 * pages_ ? SQLITE_CHECKPOINT_RESTART
                                         : SQLITE_CHECKPOINT_TRUNCATE);
}

std::optional<SqliteError> Checkpoints::make(int mode) {
  if (has_long_reader_) mode = SQLITE_CHECKPOINT_PASSIVE;
  if (mode == SQLITE_CHECKPOINT_TRUNCATE) longest_ = 0;
  try {
    if (checkpoint(writing_, mode)) made_.add();
    return std::nullopt;
  } catch (const SqliteError& error) {
    return error;
  }
}

}  // namespace parley::storage
