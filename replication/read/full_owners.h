// How a read goes on when full disks have refused its repair. A decider.
//
// If the full owners are enough for the level, the read begins again and asks them first. That is a
// read like any other. It misses only writes that too few replicas have, and the other owners
// usually hold what it finds, so nothing has to be written. If that fails too, the read begins a
// last time, and its repair may use the reserve of the disks.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <vector>

#include "base/result.h"

namespace parley::replication {

class FullOwners {
 public:
  // `failures`: by place in the plan. False: another attempt would not help.
  bool retries(const std::map<std::size_t, ErrorCode>& failures, std::size_t required) {
    const bool is_first = full_.empty();
    full_.clear();
    for (const auto& [owner, code] : failures) {
      if (code == ErrorCode::DiskFull) full_.push_back(owner);
    }
    if (full_.empty() || uses_reserve_) return false;
    uses_reserve_ = !is_first || full_.size() < required;
    return true;
  }
  bool come_first() const { return !full_.empty() && !uses_reserve_; }
  bool uses_reserve() const { return uses_reserve_; }
  std::vector<std::size_t> reordered(std::vector<std::size_t> order) const {
    if (!come_first()) return order;
    std::stable_partition(order.begin(), order.end(), [this](std::size_t owner) {
      return std::ranges::binary_search(full_, owner);
    });
    return order;
  }

 private:
  std::vector<std::size_t> full_;
  bool uses_reserve_ = false;
};

}  // namespace parley::replication
