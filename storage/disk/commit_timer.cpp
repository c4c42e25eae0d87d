#include "storage/disk/commit_timer.h"

#include <algorithm>
#include <utility>

namespace parley::storage {

void CommitTimer::begin(Instant now) {
  const std::lock_guard lock(mutex_);
  if (!begun_) begun_ = now;
}

void CommitTimer::end(Instant now, std::size_t bytes) {
  constexpr Duration kTimePerByte = 100ns;  // 10 MB/s
  std::unique_lock lock(mutex_);
  const auto begun = std::exchange(begun_, std::nullopt);
  lock.unlock();
  if (!begun || bytes == 0) return;
  const auto further_bytes = static_cast<std::int64_t>(bytes - std::min<std::size_t>(bytes, 4_KiB));
  add(now, std::max<Duration>(now - *begun - further_bytes * kTimePerByte, 0s));
}

void CommitTimer::add(Instant now, Duration took) {
  const std::lock_guard lock(mutex_);
  if (now >= seconds_.back().begun + 1s) {
    std::shift_left(seconds_.begin(), seconds_.end(), 1);
    seconds_.back() = {now};
  }
  seconds_.back().sum += took;
  ++seconds_.back().commits;
}

void CommitTimer::clear() {
  const std::lock_guard lock(mutex_);
  seconds_.fill({});
}

Duration CommitTimer::latency(Instant now) const {
  const std::lock_guard lock(mutex_);
  if (begun_ && now - *begun_ >= 10s) return now - *begun_;
  if (seconds_.front().commits == 0 || now >= seconds_.back().begun + 1min) return 0s;
  Duration lowest = Duration::max();
  for (const Second& one : seconds_) lowest = std::min(lowest, one.sum / one.commits);
  return lowest;
}

}  // namespace parley::storage
