// The work of a store that no request waits for: it migrates an older file, and gives free pages
// back to the file system. The writer does both in short steps, with pauses for the clients. While
// little is written, everything is flushed first, since that frees the journal and what was
// deleted. With nothing left to do there is no timer. A driver; loop only.
#pragma once

#include <cstdint>
#include <functional>

#include "base/log.h"
#include "base/metric.h"
#include "runtime/loop.h"
#include "storage/memtable/record_keeper.h"

namespace parley::storage {

class Maintenance {
 public:
  struct World {
    runtime::Loop& loop;
    RecordKeeper& records;
    std::function<void(Maintain)> write;
    std::function<std::uint64_t()> bytes_on_disk;
    Logger log;
  };
  Maintenance(World world, bool is_migrating, MetricRegistry& metrics);

  void wrote(std::uint64_t journal_bytes);
  bool is_migrating() const { return is_migrating_; }

 private:
  void check();
  void step();
  void stepped(const Result<Maintained>& result);

  const World world_;
  runtime::Timer check_timer_, step_timer_;
  std::uint64_t written_ = 0;  // since the last check
  bool is_migrating_, is_paused_ = false;
  bool is_idle_ = false, is_stepping_ = false;
  Gauge migrating_;
};

}  // namespace parley::storage
