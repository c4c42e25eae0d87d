// Factors: how many owners the keys of one keyspace have had, and until when. Pure.
#pragma once

#include <algorithm>
#include <map>
#include <set>

#include "base/units.h"
#include "tests/sim/history/levels.h"

namespace parley::sim {

class Factors {
 public:
  // Some node may go by this spread from now on.
  void add(const Spread& spread) { until_[spread] = Instant::max(); }
  // All nodes go by this one.
  void settle(const Spread& spread, Instant now) {
    for (auto& [other, until] : until_) until = std::min(until, now);
    add(spread);
  }
  // An old disk may bring back any earlier one.
  void revive_all() {
    for (auto& [spread, until] : until_) until = Instant::max();
  }
  bool is_changing() const { return since(Instant::max()).size() > 1; }

  // The part of `all` that a call may have met if it began then. It points into this object.
  Replicas met_since(Instant begun, const Replicas& all) const {
    const std::set<Spread> met = since(begun);
    if (met.empty()) return all;
    const auto [min, max] = std::ranges::minmax(met, {}, &Spread::total);
    if (all.spreads == nullptr) return {min.total(), max.total()};
    Spreads& spreads = subsets_[met];
    for (const Spread& one : met) spreads.add(one);
    return {min.total(), max.total(), &spreads};
  }

 private:
  std::set<Spread> since(Instant begun) const {
    std::set<Spread> out;
    for (const auto& [spread, until] : until_) {
      if (begun <= until) out.insert(spread);
    }
    return out;
  }

  std::map<Spread, Instant> until_;
  mutable std::map<std::set<Spread>, Spreads> subsets_;
};

}  // namespace parley::sim
