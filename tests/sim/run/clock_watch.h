// ClockWatch: by how much machines' clocks let a checker doubt the time. One clock that is further
// off than any node allows excuses nothing at a majority, since it is a minority in every cluster.
#pragma once

#include <algorithm>
#include <cstdlib>
#include <map>
#include <set>
#include <vector>

#include "tests/sim/history/clock_doubt.h"
#include "tests/sim/run/scene.h"

namespace parley::sim {

class ClockWatch {
 public:
  explicit ClockWatch(const Scene& scene) : scene_(scene) {}

  // To be called many times a second.
  void look() {
    std::set<std::string> far_off;
    for (const auto& node : scene_.nodes) {
      const std::string& machine = node->machine().name();
      const auto lag = fake::wall_at(scene_.world.now()).millis - node->wall().millis;
      max_error_ = std::max<Duration>(max_error_, 1ms * std::abs(lag));
      // Marks and dropped values keep a skew until its time has come.
      if (std::abs(lag) > kSlightMs || node->host().frozen())
        extend(skewed_, kSampleAge + 2ms * std::min<std::int64_t>(std::abs(lag), kFarOffMs));
      if (node->host().frozen()) continue;
      if (lag > kSlightMs)
        lag_seen_at_[std::chrono::ceil<std::chrono::seconds>(1ms * lag)] = scene_.world.now();
      const auto skew = std::abs(lag);
      if (skew > kFarOffMs) {
        far_off.insert(machine);
        far_off_.insert(machine);
      } else {
        max_skew_ms_ = std::max(max_skew_ms_, skew);
        if (skew <= kMaxAllowedMs) max_allowed_skew_ms_ = std::max(max_allowed_skew_ms_, skew);
      }
      if (skew > kSlightMs) off_.insert(machine);
    }
    if (far_off.empty()) return;
    extend(one_far_off_);
    if (far_off.size() > 1) {
      extend(two_far_off_, kSampleAge);
      extend(last_of_two_far_off_, kSampleAge);
    } else if (lasts(last_of_two_far_off_)) {
      extend(last_of_two_far_off_);
    }
  }

  // The doubt about requests at a majority. The node of an only copy need not hear that the clock
  // which confirmed its own has been corrected.
  ClockDoubt doubt(bool is_only_copy) const {
    return {1ms * slack_ms(is_only_copy), is_only_copy ? last_of_two_far_off_ : two_far_off_,
            skewed_};
  }
  // The doubt about requests that may go by the clock of any one node.
  ClockDoubt doubt_of_any() const { return {1ms * slack_ms(true), one_far_off_, skewed_}; }

  // Of the clocks that a majority may have confirmed, unless two are far off. The node of an
  // only copy need not hear anybody.
  std::int64_t slack_ms(bool is_only_copy) const {
    return 500 + 2 * (is_only_copy || off_.size() > 1 ? max_skew_ms_ : max_allowed_skew_ms_);
  }
  // Of any clock. A node that cannot confirm its time reads by it below a majority.
  Duration max_lag_since(Instant begun) const {
    Duration max{};
    for (const auto& [lag, seen] : lag_seen_at_) {
      if (seen >= begun - 1s) max = lag;
    }
    return max;
  }
  // The most by which any clock has been off, also in a standstill.
  Duration max_error() const { return max_error_; }
  // How many machines ever had such a clock.
  std::size_t far_off() const { return far_off_.size(); }
  // When two machines had one at once. A period lasts while samples of that time count, and their
  // requests may be under way.
  const std::vector<Period>& two_far_off() const { return two_far_off_; }
  bool two_are_far_off() const { return lasts(two_far_off_); }

 private:
  // No run has a membership.max_clock_offset above 10 s.
  static constexpr std::int64_t kSlightMs = 1000, kMaxAllowedMs = 11'500, kFarOffMs = 60'000;
  // A clock's last answer counts so long for those who have not heard of its correction.
  static constexpr Duration kSampleAge = 10s;

  bool lasts(const std::vector<Period>& periods) const {
    return !periods.empty() && periods.back().until >= scene_.world.now();
  }
  void extend(std::vector<Period>& periods, Duration more = {}) const {
    if (!lasts(periods)) periods.push_back(Period::at(scene_.world.now()));
    periods.back().until =
        std::max(periods.back().until, scene_.world.now() + 3 * Door::kTimeout + more);
  }

  const Scene& scene_;
  std::set<std::string> off_, far_off_;
  std::int64_t max_skew_ms_ = 0, max_allowed_skew_ms_ = 0;
  Duration max_error_{};
  std::map<Duration, Instant> lag_seen_at_;
  std::vector<Period> skewed_, one_far_off_, two_far_off_, last_of_two_far_off_;
};

}  // namespace parley::sim
