// The *ballast* is a file that really holds the room which is set aside to flush and compact the
// largest range, so that other programs cannot take it. A job that is short of room *borrows* it,
// just ahead of what it writes. It grows again from what is free, but leaves room for deletes.
//
// A quota shows only when a write fails. Then the ballast *probes*, once a second: it grows as far
// as it can and shrinks again, and the disk budget goes by the room that this has found.
//
// No failure of the file ends the store, which then only keeps count of that room. A driver; loop
// only, except for loans.
#pragma once

#include <atomic>
#include <functional>
#include <mutex>

#include "storage/compaction/compaction_policy.h"
#include "storage/disk/ballast_file.h"
#include "storage/disk/disk_room.h"
#include "storage/manifest/manifest.h"

namespace parley::storage {

class Ballast {
 public:
  // What one job has borrowed. The ballast does not take it back while this lives.
  class Loan {
   public:
    // An eager one borrows even if the disk has room.
    Loan(Ballast& ballast, bool is_eager) : ballast_(ballast), is_eager_(is_eager) {}
    Loan(const Loan&) = delete;
    Loan& operator=(const Loan&) = delete;
    ~Loan() { ballast_.lent_ -= bytes_; }
    // On the job's thread: its file is about to reach this size.
    void cover(std::uint64_t file_bytes);

   private:
    Ballast& ballast_;
    const bool is_eager_;
    std::int64_t bytes_ = 0;
  };

  // The constructor does not call `wanted`.
  Ballast(const StoreContext& context, const std::string& directory, Manifest& manifest,
          DiskRoom& room, std::function<BallastSize()> wanted);

  // The wanted size may have changed.
  void check();
  void check_later();
  // A write has found no room.
  void probe();
  void stop();

 private:
  bool is_needless() const;
  void adjusted(bool has_changed);
  // On the threads of jobs:
  void change_file(const std::function<void()>& change);
  void adjust(std::int64_t max_bytes, std::int64_t target, bool probes);
  bool grow_towards(std::int64_t bytes);

  const StoreContext& context_;
  const Manifest& manifest_;
  DiskRoom& room_;
  const std::function<BallastSize()> wanted_;
  const std::uint64_t reserve_;
  const std::int64_t step_;  // smaller differences are left alone

  std::mutex mutex_;  // guards the file and the warning; never taken on the loop
  BallastFile file_;
  bool has_warned_ = false;
  std::atomic<std::int64_t> bytes_, lent_{0};
  std::atomic<bool> has_quota_{false}, has_failed_{false};
  bool is_adjusting_ = false, is_probe_due_ = false, is_stopped_ = false;
  Instant paused_until_ = Instant::min();
  runtime::Timer timer_;
  Gauge gauge_;
  JobQueue jobs_;
};

}  // namespace parley::storage
