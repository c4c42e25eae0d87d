// What the loop asks of the writer, and what the writer tells the loop. Plain data.
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <variant>
#include <vector>

#include "runtime/loop.h"
#include "storage/changes/change_rows.h"
#include "storage/memtable/record_memory.h"
#include "storage/sqlite/sqlite_statement.h"
#include "storage/store.h"

namespace parley::storage {

// SQLite refuses blobs over 1e9 bytes; nothing above the store comes near.
inline constexpr std::size_t kValueBytesMost = 256_MiB;

Error disk_full_error();

// A record was decided upon, on the loop, and is to be made durable.
struct AppendRecord {
  Version version;  // none: nothing changed, and the answer waits its turn
  // Goes up when the disk was full: whatever was decided before that is not written any more.
  std::uint64_t era = 0;
};
// Records for the table, in the order of their keys, and how far the journal is not needed then.
struct Fold {
  std::shared_ptr<const std::vector<Version>> records;
  std::size_t written = 0;       // of these, by the commits before
  bool hurried = false;          // all in one commit, for writers are to wait
  std::uint64_t journal_to = 0;  // 0: all of it is needed
  Bytes marks;                   // encoded, of earlier slices; empty: they have not moved
  Completion<bool> done;         // true: more of the journal could go
  // With more free pages than this, the file shrinks first.
  std::uint64_t max_free_bytes = UINT64_MAX;
};
// One step of maintenance.h.
enum class Maintained : std::uint8_t { Some, All, NoRoom };
struct Maintain {
  bool is_idle = false;  // so the files need no free pages
  Completion<Maintained> done;
};
struct PutNamed {
  Bytes name, value;
  Completion<Done> done;
};
// A reader met a row that fails its checksum: look again, and mark it (digest 0) or write it anew.
struct MarkRecord {
  RecordKey key;
};
struct ConfigureLogs {
  std::shared_ptr<const WantedLogs> wanted;
  Completion<bool> done;
};
// From the copier (sqlite_checkpoints.h).
struct LogCopied {
  std::optional<SqliteError> error;
};
using WriteRequest =
    std::variant<AppendRecord, Fold, Maintain, PutNamed, MarkRecord, ConfigureLogs, LogCopied>;

// A row of the table failed its checksum.
struct RecordMarked {
  RecordKey key;
  std::uint64_t before = 0;  // its digest
  bool mended = false;       // the writer still had the page as it was written
};
struct NamedChange {
  Bytes name;
  std::optional<Bytes> before, after;
};
using Change = std::variant<RecordMarked, NamedChange>;

// One thing that a group did, in the order of the requests.
struct Answer {
  std::size_t records = 0;  // so many appended records are durable
  runtime::Task task;       // or a completion of something else
};

// What one group did: the loop applies and tells all changes, then gives the answers.
struct Delivery {
  std::vector<Change> changes;
  std::vector<Answer> answers;
  std::uint64_t commits = 0;                // after it (Store::commits)
  std::size_t journal_bytes = 0;            // that it wrote there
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
