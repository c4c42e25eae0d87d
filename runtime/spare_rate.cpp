#include "runtime/spare_rate.h"

#include <algorithm>
#include <cmath>
#include <utility>

namespace parley::runtime {
namespace {

constexpr double kMinClientRate = 100;  // requests a second; probes and operators send fewer
constexpr double kMaxBusyShare = 0.7;
constexpr double kSpareGrowth = 1.25;

}  // namespace

void SpareRate::observe(Instant now, const Load& load) {
  const double seconds = to_seconds(now - std::exchange(observed_at_, now));
  has_clients_ = static_cast<double>(load.requests - before_.requests) >= kMinClientRate * seconds;
  const bool is_strained = load.is_disk_behind ||
                           to_seconds(load.busy_time - before_.busy_time) > kMaxBusyShare * seconds;
  if (has_clients_)
    rate_ = is_strained ? std::floor(rate_ / 2) : std::max(rate_, held_at_ * kSpareGrowth);
  before_ = load;
  held_at_ = 0;
}

void SpareRate::held_back(double rate) { held_at_ = std::max(held_at_, rate); }

}  // namespace parley::runtime
