#include "runtime/pacer.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace parley::runtime {
namespace {

constexpr double kPortionSeconds = 0.005;
// So much unused time is made up for, since timers are late and a portion takes a while.
constexpr double kMaxCreditSeconds = 0.01;
// A peer that waits for the next portion gives up after some seconds.
constexpr double kMaxDebtSeconds = 1;

}  // namespace

Pacer::Pacer(Loop& loop, MetricRegistry& metrics, std::function<SpareRate::Load()> load)
    : loop_(loop),
      load_(std::move(load)),
      rate_gauge_(metrics, "background_spare_rate",
                  "Records a second that clients leave to each background job, as last measured. "
                  "-1: there is no limit.",
                  [this] { return spare_.rate().value_or(-1); }) {}

std::optional<double> Pacer::spare_rate() {
  if (const Instant now = loop_.now(); spare_.is_due(now)) {
    SpareRate::Load load = load_();
    load.busy_time = loop_.busy_time();
    spare_.observe(now, load);
  }
  return spare_.rate();
}

std::optional<Pacer::Job::Rate> Pacer::Job::rate() {
  const Limits limits = limits_();
  const auto ceiling = static_cast<double>(limits.max_rate);
  const std::optional<double> spare = pacer_.spare_rate();
  if (spare && !limits.is_urgent) {
    const double rate = std::max(*spare, static_cast<double>(limits.min_rate));
    if (ceiling == 0 || rate < ceiling) return Rate{rate, true};
  }
  return ceiling > 0 ? std::optional(Rate{ceiling}) : std::nullopt;
}

Duration Pacer::Job::wait() {
  const Instant now = pacer_.loop_.now();
  const double seconds = to_seconds(now - std::exchange(paid_at_, now));
  const std::optional<Rate> limit = rate();
  if (!limit) {
    debt_ = 0;
    return {};
  }
  const auto [records, is_spare] = *limit;
  debt_ = std::clamp(debt_ - records * seconds, -records * kMaxCreditSeconds,
                     records * kMaxDebtSeconds);
  if (debt_ <= 0) return {};
  if (is_spare) pacer_.spare_.held_back(records);
  const auto wait = std::chrono::ceil<std::chrono::microseconds>(1s * debt_ / records);
  return std::min<Duration>(wait, SpareRate::kPeriod);
}

// The time before it may pay for it only as far as credit goes.
void Pacer::Job::charge(double records) {
  wait();
  debt_ += records;
}

std::size_t Pacer::Job::portion(std::size_t min, std::size_t max) {
  const std::optional<Rate> limit = rate();
  if (!limit) return max;
  return std::min(std::max(static_cast<std::size_t>(limit->records * kPortionSeconds), min), max);
}

}  // namespace parley::runtime
