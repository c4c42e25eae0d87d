#include "repair/wan/wan_throttle.h"

#include <algorithm>
#include <utility>

namespace parley::repair {
namespace {

// So much unused time is made up for, since timers are late and reads take a while.
constexpr Duration kMaxWanBurst = 50ms;

}  // namespace

WanThrottle::WanThrottle(const RepairWorld& world)
    : world_(world),
      timer_(world.loop),
      sent_(world.metrics, "repair_wan_bytes_total",
            "Bytes of copies, listings and hints that this node has sent to other data centres.") {}

void WanThrottle::run(runtime::Task task) {
  waiting_.push_back(std::move(task));
  if (!timer_.pending()) timer_.after(Duration{0}, [this] { run_next(); });
}

void WanThrottle::charge(std::size_t bytes) {
  sent_.add(bytes);
  const Duration cost = Duration(1s) * static_cast<Duration::rep>(bytes) /
                        static_cast<Duration::rep>(world_.options.max_wan_rate());
  free_at_ = std::max<Instant>(free_at_, world_.loop.now() - kMaxWanBurst) + cost;
}

void WanThrottle::run_next() {
  if (world_.loop.now() < free_at_) return timer_.at(free_at_, [this] { run_next(); });
  const runtime::Task task = std::move(waiting_.front());
  waiting_.pop_front();
  if (!waiting_.empty()) timer_.after(Duration{0}, [this] { run_next(); });
  task();
}

}  // namespace parley::repair
