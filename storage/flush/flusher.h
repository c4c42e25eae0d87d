// Flushes ranges as flush_plan.h says, and trims the journal behind them. A flush writes the
// unflushed records of one range into a run, on a thread of its own, and then enters the run with
// the range's new mark. If the disk is full, the records simply stay unflushed. Loop only.
#pragma once

#include <array>
#include <functional>
#include <vector>

#include "storage/compaction/ballast.h"
#include "storage/disk/disk_room.h"
#include "storage/flush/flush_job.h"
#include "storage/flush/flush_plan.h"
#include "storage/manifest/manifest.h"
#include "storage/memtable/memtable.h"

namespace parley::storage {

class Flusher {
 public:
  Flusher(const StoreContext& context, Memtable& memtable, Manifest& manifest, DiskRoom& room,
          Ballast& ballast, std::function<DiskBudget()> budget, JournalLength journal);

  // The memtable has all of this commit, which added so much to the journal.
  void committed(std::uint64_t commit, std::size_t journal_bytes);
  // Begins what is due. Room on the disk may have changed.
  void check();
  // Flushes what is committed by now, as soon as there is room. Manifest::on_changed tells of it.
  void flush(RangeNumber range);
  void flush_all();
  // The same, but only for as long as the store is idle.
  void set_idle(bool is_idle);
  // As DueIndex::flush_to.
  bool flush_to(std::uint64_t commit);
  // A write was refused for want of room, so no commit will come to begin a flush.
  void make_room_soon();
  void stop();

  // The runs have everything, and the journal is trimmed.
  bool is_flushed() const;
  std::uint64_t last_commit() const { return plan_.journal().last_commit(); }
  std::uint64_t trimmed_to() const { return trimmed_to_; }
  std::uint64_t journal_bytes() const { return plan_.journal().bytes(); }
  double debt() const { return flushing_ > 0 ? debt_ : 0; }  // as in write_rate.h
  // Flushes fail although the disk seems to have room, and the memtable is at its bound.
  bool is_stuck() const { return debt_ >= 1 && pause_timer_.pending(); }

 private:
  bool is_short(const DiskBudget& disk) const;
  void go_on();
  bool begin_next(const DiskBudget& disk);
  void begin(RangeNumber range);
  void enter(RangeNumber range, std::uint64_t commit, const Status& written);
  void end(RangeNumber range, const Status& status);
  void pause();
  void release();
  void trim(std::uint64_t to, const DiskBudget& disk);

  const StoreContext& context_;
  Memtable& memtable_;
  Manifest& manifest_;
  DiskRoom& room_;
  Ballast& ballast_;
  const std::function<DiskBudget()> budget_;
  const std::int64_t room_per_journal_byte_ = 4 * std::int64_t{context_.settings.disk_sharers};
  FlushPlan plan_;
  std::vector<FlushPlan::Candidate> candidates_;
  std::array<Flushed, kRanges> written_;  // by the job of that range, for its completion
  double debt_ = 0;
  std::uint64_t asked_for_room_at_ = 0;  // in bytes of the journal
  std::size_t flushing_ = 0;
  std::uint64_t trimmed_to_ = 0;
  bool is_check_posted_ = false, is_releasing_ = false, is_trimming_ = false, is_stopped_ = false;
  runtime::Timer room_timer_, pause_timer_;
  Counter flushes_, flushed_bytes_;
  Gauge journal_bytes_;
  JobQueue jobs_;
};

}  // namespace parley::storage
