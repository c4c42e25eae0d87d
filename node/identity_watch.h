// IdentityWatch: reports names and --dc labels that contradict the layout, as conditions for
// api/doctor/identity_rules.cpp and as metrics. Loop thread only.
#pragma once

#include <string>
#include <vector>

#include "api/schema/admin_rows.h"
#include "base/metric.h"
#include "membership/driver/gossiper.h"

namespace parley::node {

class IdentityWatch {
 public:
  // `dc`: this node's --dc.
  IdentityWatch(const membership::Gossiper& gossiper, std::string dc, MetricRegistry& metrics);

  void add_conditions(std::vector<client::NodeCondition>& conditions) const;

 private:
  std::vector<membership::WaitingJoiner> claimants() const;
  bool names_other_dc() const;
  bool are_labels_mixed() const;

  const membership::Gossiper& gossiper_;
  const std::string dc_;
  const Gauge names_claimed_, labels_mixed_;
};

}  // namespace parley::node
