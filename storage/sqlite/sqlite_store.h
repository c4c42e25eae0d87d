// The SQLite engine behind Store. What changes is appended to a journal first, in one database in
// WAL mode with synchronous=FULL, and flushed into sorted runs later (docs/internals/storage.md).
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/log.h"
#include "base/metric.h"
#include "base/option.h"
#include "runtime/loop.h"
#include "storage/store.h"

namespace parley::storage {

struct StoreOptions : OptionGroup {
  StoreOptions() : OptionGroup("storage") {}
  // Copies that other nodes coordinate wait there too. To turn one away when this node's own
  // clients are still served would leave a write half done.
  CountOption max_queued_writes{
      *this,
      "max_queued_writes",
      32768,
      {16, 1048576},
      "This many writes may wait for the disk. Further ones are refused as overloaded."};
  CountOption max_queued_reads{
      *this,
      "max_queued_reads",
      8192,
      {16, 1048576},
      "This many reads may wait for the disk. Further ones are refused as overloaded."};
  CountOption max_queued_bytes{
      *this,
      "max_queued_bytes",
      128_MiB,
      {1_MiB, 4096_MiB},
      "Writes that wait for the disk may hold this many bytes. Further ones are refused as "
      "overloaded."};
  CountOption max_commit_writes{*this,
                                "max_commit_writes",
                                1024,
                                {1, 65536},
                                "One group commit holds at most this many writes."};
  DurationOption commit_delay{
      *this,
      "commit_delay",
      8ms,
      {0ms, 100ms},
      "While several writers are active, a commit may wait this long for further writes. It "
      "waits over 2 ms only while the processors are busy. A single writer never waits."};
  CountOption checkpoint_pages{*this,
                               "checkpoint_pages",
                               400,
                               {100, 1000000},
                               "A checkpoint starts when the write-ahead log has this many pages."};
  CountOption memory_bytes{
      *this,
      "memory_bytes",
      128_MiB,
      {0, 1024ULL * 1024_MiB},
      "This much memory holds recently used records, and up to two fifths of it hold digests "
      "of the others. When writes that are only in the journal fill most of it, some are "
      "flushed to runs."};
  CountOption index_memory_bytes{
      *this,
      "index_memory_bytes",
      0,
      {0, 1024ULL * 1024_MiB},
      "The filters and indexes of runs may take this much memory, and are read again when they do "
      "not fit. 0 means a third of the machine's or the cgroup's memory."};
  CountOption read_threads{
      *this,
      "read_threads",
      32,
      {1, 256},
      "This many reads of single records may wait for the disk at the same time."};
  CountOption compaction_threads{
      *this,
      "compaction_threads",
      2,
      {2, 64},
      "This many compactions may run at the same time. One thread is kept for small ones."};
  DurationOption scrub_interval{
      *this,
      "scrub_interval",
      604800s,
      {0s, 31536000s},
      "The scrub reads all runs once in this time, to find silent corruption. 0 switches it off."};
  CountOption min_free_bytes{
      *this,
      "min_free_bytes",
      64_MiB,
      {0, 1024ULL * 1024_MiB},
      "Writes leave this much disk space free, beyond what the flush still needs. Deletes may "
      "use it."};
  CountOption large_folder_bytes{
      *this,
      "large_folder_bytes",
      0,
      {0, 1073741824_MiB},
      "`parley doctor` names a snapshot, or another folder beside the data, that holds this many "
      "bytes of its own, and snapshots that do so together. 0 means a tenth of the disk, or more "
      "than is free."};
};

// Reads what a store must know before it can be opened for good, and opens it: creates the
// directory and the file, checks the format version, takes the lock (one process per directory),
// and reads the journal. Blocking: for start-up only.
// Errors, each with one clear line and with nothing changed: InvalidArgument (not a directory,
// not permitted, in use by another process), Unsupported (another format), Damaged (not a
// database, or SQLite finds it corrupt), DiskFull.
// `fatal` is called on the loop when the engine can go on no more (fail-stop); it must not return
// control to serving: the default wiring logs the line and exits the process with status 70.
Result<std::unique_ptr<Store>> open_sqlite_store(const std::string& directory,
                                                 const StoreOptions& options, runtime::Loop& loop,
                                                 Logger log, MetricRegistry& metrics,
                                                 std::function<void(const Error&)> fatal);

}  // namespace parley::storage
