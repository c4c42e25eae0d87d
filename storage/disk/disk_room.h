// Whether the disk has room for more, as far as one can know without trying. It asks the system
// every 100 ms, and when the store's files have changed. Any thread may ask it.
#pragma once

#include <functional>
#include <mutex>
#include <string>

#include "base/log.h"
#include "base/units.h"
#include "storage/disk/disk_budget.h"

namespace parley::storage {

class DiskRoom {
 public:
  // Both functions are called from any thread.
  DiskRoom(std::function<std::uint64_t()> free_bytes, std::uint64_t reserve,
           std::function<Instant()> now, Logger log)
      : free_bytes_(std::move(free_bytes)),
        now_(std::move(now)),
        log_(log),
        budget_{.reserve = static_cast<std::int64_t>(reserve)} {}

  // The loop says what it has accepted, as in DiskBudget. The writer goes by what was said last.
  DiskBudget look(std::uint64_t pending, std::uint64_t unflushed);
  DiskBudget look();
  void found_none(const char* during);
  // A commit proved that there is some: free bytes alone prove nothing, a quota may be less.
  void found_some();
  void set_reusable(std::int64_t bytes);
  void set_compaction(const CompactionRoom& room);
  // A run was written or deleted.
  void files_changed();

  // --- for the ballast ---
  // `resize` gives its new size. Meanwhile the budget stays as it is. One call at a time.
  void resize_ballast(const std::function<std::int64_t()>& resize);
  std::int64_t system_free();
  // No more than this counts as free, whatever the system says.
  void set_max_free(std::int64_t bytes);
  // `listener` is called inside found_none(), and must not call back.
  void on_none(std::function<void()> listener);

 private:
  DiskBudget look_locked();
  std::int64_t ask_system() const;

  const std::function<std::uint64_t()> free_bytes_;
  const std::function<Instant()> now_;
  const Logger log_;

  std::mutex mutex_;  // guards all below
  DiskBudget budget_;
  std::int64_t max_free_ = INT64_MAX;
  std::function<void()> on_none_;
  bool known_ = false, is_resizing_ = false;
  bool full_ = false;  // as last logged
  Instant looked_{};
};

}  // namespace parley::storage
