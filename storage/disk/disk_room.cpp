#include "storage/disk/disk_room.h"

#include <algorithm>
#include <utility>

namespace parley::storage {
namespace {

constexpr Duration kPause = 100ms;
constexpr std::uint64_t kMaxFreeBytes = std::uint64_t{1} << 62;  // so that sums do not overflow

}  // namespace

DiskBudget DiskRoom::look(std::uint64_t pending, std::uint64_t unflushed) {
  const std::lock_guard lock(mutex_);
  budget_.pending = static_cast<std::int64_t>(pending);
  budget_.unflushed = static_cast<std::int64_t>(unflushed);
  return look_locked();
}

DiskBudget DiskRoom::look() {
  const std::lock_guard lock(mutex_);
  return look_locked();
}

DiskBudget DiskRoom::look_locked() {
  const Instant now = now_();
  if (!is_resizing_ && (!known_ || now - looked_ >= kPause)) {
    budget_.free = std::min(ask_system(), max_free_);
    budget_.is_exhausted = false;
    known_ = true;
    looked_ = now;
  }
  if (budget_.room() == 0 && !std::exchange(full_, true)) {
    log_.error("store.disk_full", {{"free_bytes_least", budget_.reserve}});
  }
  return budget_;
}

void DiskRoom::set_reusable(std::int64_t bytes) {
  const std::lock_guard lock(mutex_);
  budget_.reusable = bytes;
  if (!budget_.is_exhausted) known_ = false;
}

void DiskRoom::set_compaction(const CompactionRoom& room) {
  const std::lock_guard lock(mutex_);
  if (std::exchange(budget_.compaction, room) != room && !budget_.is_exhausted) known_ = false;
}

void DiskRoom::files_changed() {
  const std::lock_guard lock(mutex_);
  if (!budget_.is_exhausted) known_ = false;
}

void DiskRoom::resize_ballast(const std::function<std::int64_t()>& resize) {
  std::unique_lock lock(mutex_);
  is_resizing_ = true;
  lock.unlock();
  const std::int64_t bytes = resize();
  lock.lock();
  is_resizing_ = false;
  budget_.free += std::exchange(budget_.ballast, bytes) - bytes;
  if (!budget_.is_exhausted) known_ = false;
}

std::int64_t DiskRoom::ask_system() const {
  return static_cast<std::int64_t>(std::min(free_bytes_(), kMaxFreeBytes));
}

std::int64_t DiskRoom::system_free() {
  const std::lock_guard lock(mutex_);
  return ask_system();
}

void DiskRoom::set_max_free(std::int64_t bytes) {
  const std::lock_guard lock(mutex_);
  max_free_ = bytes;
}

void DiskRoom::on_none(std::function<void()> listener) {
  const std::lock_guard lock(mutex_);
  on_none_ = std::move(listener);
}

void DiskRoom::found_none(const char* during) {
  const std::lock_guard lock(mutex_);
  if (!std::exchange(full_, true)) log_.error("store.disk_full", {{"during", during}});
  budget_.is_exhausted = true;
  known_ = true;
  looked_ = now_();
  if (on_none_) on_none_();
}

void DiskRoom::found_some() {
  const std::lock_guard lock(mutex_);
  // At the limit each flush gives a little room back, which is not worth a line.
  if (budget_.room() <= budget_.reserve / 16) return;
  if (std::exchange(full_, false)) log_.info("store.disk_has_room");
}

}  // namespace parley::storage
