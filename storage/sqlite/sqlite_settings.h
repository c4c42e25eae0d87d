// What a simulator or a test may change about the engine; the daemon sets only `summarize`,
// `due_times` and the last four. Not part of the floor's contract.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "storage/disk/file_system.h"
#include "storage/sqlite/sqlite_store.h"

namespace parley::storage {

enum class StoreThreads : std::uint8_t {
  Real,    // the work is done by threads
  Inline,  // batches run as turns of the loop, in its thread: deterministic
};

// The values of PRAGMA synchronous.
enum class Synchronous : std::uint8_t { Normal = 1, Full = 2 };

// What listings need to know of a value (Detail::Summary); empty: all of it. Pure; any thread.
using Summarize = Bytes (*)(ByteView value);

// When a record needs the sweeper, in milliseconds since 1970.
struct DueTimes {
  static constexpr std::int64_t kNever = INT64_MAX;
  std::int64_t expiry = kNever, purge = kNever, retry = kNever;
  bool operator==(const DueTimes&) const = default;
};
// Pure; any thread. It is given a value or its summary, but no hint. Times are above 0.
using DueTimesOf = DueTimes (*)(KeyspaceNumber keyspace, ByteView value);

// Small numbers let a few records take the ways that otherwise only many take. 0: the usual one.
struct RunSizes {
  std::size_t block_entries = 0, segment_blocks = 0;  // at most
  std::size_t merged_runs = 0;                        // of similar size, by one compaction
  std::size_t step_entries = 0;                       // in one step of a flush or compaction
  std::size_t open_files = 0;
};

struct SqliteSettings {
  Summarize summarize = nullptr;
  DueTimesOf due_times = nullptr;
  RunSizes run_sizes;
  // These two must show the same files, and outlive the store.
  FileSystem* file_system = &linux_file_system();
  std::string vfs;  // name of a registered SQLite VFS; empty: SQLite's default
  // Normal fsyncs neither commits nor runs: it breaks the contract of Durability::Fsync, and a
  // power cut may damage the file. It exists for tests, and to show that they notice.
  Synchronous synchronous = Synchronous::Full;
  StoreThreads threads = StoreThreads::Real;
  // Inline only: how long a batch takes, asked for each; empty: no time.
  std::function<Duration()> batch_time;
  // Bytes free on the directory's file system; empty: asks the system. Asked on the loop and on the
  // writer's thread, never by both at once.
  std::function<std::uint64_t(const std::string& directory)> free_bytes;
  // False: every record that is not in memory is read by the reader.
  bool glances = true;
  // Keeps a second copy of the named values (salvage/named_backup.h).
  bool copies_named = false;
  // How often the directory is checked (disk/directory_watch.h). With 0 it never is, and neither
  // are writes (disk/write_check.h).
  Duration watch_interval{0};
  // So many stores count on the same free space for their flushes.
  std::uint32_t disk_sharers = 1;
  // On its machine. Above 1, the directory is `nodes/NUMBER` in that of the first node.
  std::uint32_t node_number = 1;
};

Result<std::unique_ptr<Store>> open_sqlite_store_with(const SqliteSettings& settings,
                                                      const std::string& directory,
                                                      const StoreOptions& options,
                                                      runtime::Loop& loop, Logger log,
                                                      MetricRegistry& metrics,
                                                      std::function<void(const Error&)> fatal);

}  // namespace parley::storage
