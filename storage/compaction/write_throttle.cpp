#include "storage/compaction/write_throttle.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "storage/compaction/write_rate.h"

namespace parley::storage {
namespace {

constexpr Duration kThrottleTick = 2ms;
// Writers come in bursts, one for each commit. Credit is saved up for so many seconds.
constexpr double kMaxBurstSeconds = 0.02;
// One large record holds up those behind it for at most so many seconds.
constexpr double kMaxOverdraftSeconds = 0.25;

}  // namespace

WriteThrottle::WriteThrottle(World world, MetricRegistry& metrics)
    : world_(std::move(world)),
      timer_(world_.loop),
      delayed_(metrics, "store_delayed_writes_total",
               "Writes that were held back because flushes or compactions were behind."),
      debt_(metrics, "store_write_debt_ratio",
            "How far flushes or compactions are behind. Writes slow down above 0, and wait at 1.",
            [this] { return world_.debt(); }) {}

void WriteThrottle::write(WriteRequest&& request, std::size_t bytes) {
  if (held_.empty() && world_.debt() <= 0) return world_.write(std::move(request), bytes);
  held_.push_back({std::move(request), bytes});
  if (held_.size() == 1) release();
  if (!held_.empty()) delayed_.add();
}

void WriteThrottle::release() {
  if (held_.empty()) return;
  const double debt = is_finished_ ? 0 : world_.debt(), rate = write_rate(debt);
  const Instant now = world_.loop.now();
  const std::chrono::duration<double> passed = now - std::exchange(credited_, now);
  credit_ = std::max(credit_, -rate * kMaxOverdraftSeconds) + rate * passed.count();
  credit_ = std::min(credit_, rate * kMaxBurstSeconds);
  for (; !held_.empty() && (debt <= 0 || (rate > 0 && credit_ >= 0)); held_.pop_front()) {
    credit_ = debt <= 0 ? 0 : credit_ - static_cast<double>(held_.front().bytes);
    world_.write(std::move(held_.front().request), held_.front().bytes);
  }
  if (held_.empty()) return timer_.cancel();
  if (!timer_.pending()) timer_.after(kThrottleTick, [this] { release(); });
}

void WriteThrottle::finish() {
  is_finished_ = true;
  release();
}

}  // namespace parley::storage
