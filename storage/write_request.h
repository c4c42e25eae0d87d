// What the loop asks of the writer, and what the writer tells the loop. Plain data.
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <variant>
#include <vector>

#include "base/log.h"
#include "runtime/loop.h"
#include "storage/changes/change_rows.h"
#include "storage/memtable/record_version.h"
#include "storage/sqlite/sqlite_statement.h"
#include "storage/store.h"

namespace parley::storage {

// SQLite refuses blobs over 1e9 bytes; nothing above the store comes near.
inline constexpr std::size_t kValueBytesMost = 256_MiB;

Error disk_full_error();
Error queue_full();
// Logs a failure that ends the store, and gives the error to end it with.
Error log_failure(const Logger& log, const std::string& doing, const SqliteError& error);

// A record was decided upon, on the loop, and is to be made durable.
struct AppendRecord {
  Version version;  // none: nothing changed, and the answer waits its turn
  // Goes up when the disk was full: whatever was decided before that is not written any more.
  std::uint64_t era = 0;
  Stored replaced = {};
};
// One step of deleting the rows of the journal up to and with `to`.
struct TrimJournal {
  std::uint64_t to = 0;
  std::uint64_t max_free_bytes = 0;  // with more free pages than this, the file shrinks first
  Completion<bool> done;             // true: there is more to do
};
// One step of giving the free pages of an idle store back to the file system.
struct ShrinkFile {
  Completion<bool> done;  // true: there is more to do
};
// Any other work on the database. It runs on the writer's thread, and may throw SqliteError.
struct WriterTask {
  std::function<void(const Connection&)> work;
  Completion<Done> done;       // after the commit; with DiskFull the work is undone, or not begun
  bool in_transaction = true;  // otherwise it runs between two, and the log is truncated after it
};
struct PutNamed {
  Bytes name, value;
  Completion<Done> done;
};
struct ConfigureLogs {
  std::shared_ptr<const WantedLogs> wanted;
  Completion<bool> done;
};
// From the copier (sqlite_checkpoints.h).
struct LogCopied {
  std::optional<SqliteError> error;
};
using WriteRequest = std::variant<AppendRecord, TrimJournal, ShrinkFile, WriterTask, PutNamed,
                                  ConfigureLogs, LogCopied>;

struct NamedChange {
  Bytes name, value;
};

// One thing that a group did, in the order of the requests.
struct Answer {
  std::size_t records = 0;  // so many appended records are durable
  runtime::Task task;       // or a completion of something else
};

// What one group did: the loop applies and tells all changes, then gives the answers.
struct Delivery {
  std::vector<NamedChange> named;
  std::vector<Answer> answers;
  std::uint64_t commits = 0;                // after it (Store::commits)
  std::size_t journal_bytes = 0;            // that it wrote there
  std::uint64_t erased_bytes = 0;           // of the records that it erased
  std::optional<std::uint64_t> undone_era;  // the disk was full: records up to it are undone
  std::optional<LogHeads> logs;             // if they have changed
};

// Prefetches a record that the writer will reach soon. The loop made it, often on another
// processor.
inline void prefetch_ahead(const std::deque<WriteRequest>& queue) {
  constexpr std::size_t kAhead = 3;
  const auto* record = queue.size() > kAhead ? std::get_if<AppendRecord>(&queue[kAhead]) : nullptr;
  if (record != nullptr) record->version.prefetch();
}

}  // namespace parley::storage
