// Counts and times every fsync of the store, by kind of file: what the promise "acked means
// fsynced" is checked against. As the one shim of a running node, it also spares calls to the log,
// sends a checkpoint's pages to the disk in portions, and keeps them out of an overwritten file.
#pragma once

#include "base/metric.h"
#include "storage/disk/overwrite_check.h"
#include "storage/disk/write_behind.h"
#include "storage/sqlite/sqlite_vfs_shim.h"

namespace parley::storage {

class SyncCountVfs final : public VfsShim {
 public:
  SyncCountVfs(const std::string& base, const File& database, MetricRegistry& metrics);

  bool spares_log_calls() const override { return true; }
  VfsVerdict before(const VfsEvent& event) override;
  void after(const VfsEvent& event, Duration elapsed) override;
  // Runs are not written through it, and count their own syncs.
  void add_run_syncs(const std::atomic<std::uint64_t>& syncs, MetricRegistry& metrics);
  OverwriteCheck& overwrites() { return overwrites_; }

 private:
  OverwriteCheck overwrites_;
  WriteBehind behind_;  // the copier and the writer take turns with the database
  Counter wal_, database_, other_;
  std::optional<Gauge> runs_;
  Histogram seconds_;
};

}  // namespace parley::storage
