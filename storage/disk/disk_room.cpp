#include "storage/disk/disk_room.h"

#include <utility>

namespace parley::storage {
namespace {

constexpr Duration kPause = 100ms;

}  // namespace

DiskRoom::Left DiskRoom::look() {
  const std::lock_guard lock(mutex_);
  const Instant now = now_();
  if (known_ && now - looked_ < kPause) return left_;
  const std::uint64_t free = free_bytes_();
  const bool half = free >= least_ / 2;
  const bool enough =
      free >= least_ || (half && free + reusable_.load(std::memory_order_relaxed) >= least_);
  if (!enough && !std::exchange(full_, true)) {
    log_.error("store.disk_full", {{"free_bytes_least", least_}});
  }
  left_ = enough ? Left::Enough : half ? Left::Reserve : Left::Little;
  known_ = true;
  looked_ = now;
  return left_;
}

void DiskRoom::found_none(const char* during) {
  const std::lock_guard lock(mutex_);
  if (!std::exchange(full_, true)) log_.error("store.disk_full", {{"during", during}});
  left_ = Left::None;
  known_ = true;
  looked_ = now_();
}

void DiskRoom::found_some() {
  const std::lock_guard lock(mutex_);
  if (left_ == Left::Enough && std::exchange(full_, false)) log_.info("store.disk_has_room");
}

}  // namespace parley::storage
