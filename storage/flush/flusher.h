// Flushes ranges as flush_plan.h says, and trims the journal behind them. A flush writes the
// unflushed records of one range into a run, on a thread of its own, and then enters the run with
// the range's new mark. If the disk is full, the records simply stay unflushed. Loop only.
#pragma once

#include <memory>

#include "storage/disk/disk_room.h"
#include "storage/flush/flush_plan.h"
#include "storage/manifest/manifest.h"
#include "storage/memtable/memtable.h"

namespace parley::storage {

class Flusher {
 public:
  Flusher(const StoreContext& context, Memtable& memtable, Manifest& manifest, DiskRoom& room,
          std::function<DiskBudget()> budget, JournalLength journal);

  // The memtable has all of this commit, which added so much to the journal.
  void committed(std::uint64_t commit, std::size_t journal_bytes);
  // Begins what is due. Room on the disk may have changed.
  void check();
  // Flushes what is committed by now, as soon as there is room. Manifest::on_changed tells of it.
  void flush(RangeNumber range);
  void flush_all();
  // The same, but only for as long as the store is idle.
  void set_idle(bool is_idle);
  void stop();

  // The runs have everything, and the journal is trimmed.
  bool is_flushed() const;
  double debt() const;  // as in write_rate.h

 private:
  class RunBuilder;

  void begin_flushes();
  void begin(RangeNumber range);
  void end(RangeNumber range, const Status& status);
  void release();
  void trim();
  void retry_later();

  const StoreContext& context_;
  Memtable& memtable_;
  Manifest& manifest_;
  DiskRoom& room_;
  const std::function<DiskBudget()> budget_;
  FlushPlan plan_;
  std::array<std::shared_ptr<RunBuilder>, kRanges> builders_;
  std::size_t flushing_ = 0;
  std::uint64_t trimmed_to_ = 0;
  bool is_check_posted_ = false, is_releasing_ = false, is_trimming_ = false, is_stopped_ = false;
  runtime::Timer retry_timer_;
  Counter flushes_, flushed_bytes_;
  Gauge journal_bytes_;
  JobQueue jobs_;
};

}  // namespace parley::storage
