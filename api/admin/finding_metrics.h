// FindingMetrics: gauges for the doctor's critical findings about the ring, so that alerts follow
// the doctor's own rules. A scrape asks no peer, and the rules run only after the view or the
// verdict on the own clock has changed. Loop thread only.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>

#include "api/admin/cluster_admin.h"
#include "base/metric.h"
#include "membership/driver/gossiper.h"

namespace parley::api {

class FindingMetrics {
 public:
  FindingMetrics(MetricRegistry& metrics, membership::Gossiper& gossiper, ClusterAdmin& admin,
                 std::function<bool()> is_clock_off);
  FindingMetrics(const FindingMetrics&) = delete;
  FindingMetrics& operator=(const FindingMetrics&) = delete;

 private:
  bool is_critical(const std::string& id);

  membership::Gossiper& gossiper_;
  ClusterAdmin& admin_;
  const std::function<bool()> is_clock_off_;
  // `critical_` was found for these three.
  bool was_clock_off_ = false;
  std::weak_ptr<const membership::View> view_;
  std::optional<NodeId> forked_with_;
  std::set<std::string> critical_;
};

}  // namespace parley::api
