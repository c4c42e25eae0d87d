// A SQLite VFS that breaks on demand and writes down what it was asked to do. It must outlive the
// store.
#pragma once

#include <atomic>
#include <cstdint>
#include <limits>
#include <mutex>
#include <optional>
#include <vector>

#include "storage/sqlite/sqlite_settings.h"
#include "storage/sqlite/sqlite_vfs_shim.h"

namespace parley::fake {

struct Fault {
  storage::VfsFile file = storage::VfsFile::Wal;
  storage::VfsCall call = storage::VfsCall::Write;
  storage::VfsVerdict verdict = storage::VfsVerdict::Fail;
  std::uint64_t first = 1;  // the first call of this kind that breaks, counted from here
  std::uint64_t times = std::numeric_limits<std::uint64_t>::max();
};

// One write or sync, stamped with where it stands among all events.
struct Trace {
  storage::VfsFile file;
  storage::VfsCall call;
  std::uint64_t begun;
  std::uint64_t ended;  // 0: not yet
  std::int64_t offset;
  Bytes data;
};

class FaultVfs final : public storage::VfsShim {
 public:
  FaultVfs();

  // The files that SQLite does not open break too, and allow no inline reads. Runs are `Other`.
  void attach(storage::SqliteSettings& settings) const;
  void inject(const Fault& fault);
  void heal();
  // Calls vetoed so far.
  std::uint64_t faults() const;

  // The next number of the one sequence of events: also for a test's own events, such as an ack.
  std::uint64_t stamp() { return ++sequence_; }
  void start_trace();
  std::vector<Trace> trace() const;

  storage::VfsVerdict before(const storage::VfsEvent& event) override;
  void after(const storage::VfsEvent& event, Duration elapsed) override;

 private:
  const std::unique_ptr<storage::FileSystem> files_;
  std::atomic<std::uint64_t> sequence_{0};
  mutable std::mutex mutex_;  // guards all below
  std::optional<Fault> fault_;
  std::uint64_t seen_ = 0;
  std::uint64_t faults_ = 0;
  bool tracing_ = false;
  std::vector<Trace> trace_;
};

// Whether the bytes `marker`, written to the log, were in it and fsynced before the event
// `acked`: a sync of the log that began after their commit frame and ended before `acked`.
//
// The log's format (SQLite, "The Write-Ahead Log"): a frame is a header of 24 bytes and a
// page. Bytes 4 to 7 of the header of a transaction's last frame are not 0.
bool synced_before(const std::vector<Trace>& trace, ByteView marker, std::uint64_t acked);

}  // namespace parley::fake
