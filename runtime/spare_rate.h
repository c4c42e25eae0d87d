// SpareRate: how many records a second a background job may handle beside the node's clients. A
// decider.
//
// A node without clients sets no limit. Otherwise the rate halves after each period in which the
// node was strained, and grows by a quarter after one in which it held a job back. The node is
// *strained* if its loop had work for over 70 % of the period, or its disk is behind. So background
// work takes what clients leave, and gives it back within a few periods when they need more.
#pragma once

#include <cstdint>
#include <optional>

#include "base/units.h"

namespace parley::runtime {

class SpareRate {
 public:
  static constexpr Duration kPeriod = 100ms;

  struct Load {
    // These two count from the node's start.
    std::uint64_t requests = 0;  // of clients
    Duration busy_time{};        // of the loop
    bool is_disk_behind = false;
  };

  explicit SpareRate(Instant now) : observed_at_(now) {}

  bool is_due(Instant now) const { return now - observed_at_ >= kPeriod; }
  // Ends a period that is due.
  void observe(Instant now, const Load& load);
  // A job had to wait, at this rate.
  void held_back(double rate);
  // nullopt: there is no limit.
  std::optional<double> rate() const { return has_clients_ ? std::optional(rate_) : std::nullopt; }

 private:
  Instant observed_at_;
  Load before_;
  bool has_clients_ = false;
  double rate_ = 0;
  double held_at_ = 0;  // the highest rate at which a job was held back in this period
};

}  // namespace parley::runtime
