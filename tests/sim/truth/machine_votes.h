// MachineVotes: the checkers' own count of a majority. Most machines have to agree, and a machine
// does if most of its nodes do (docs/internals/machines.md).
#pragma once

#include <algorithm>
#include <map>
#include <string>

namespace parley::sim {

class MachineVotes {
 public:
  void add(const std::string& machine, bool agrees) { leads_[machine] += agrees ? 1 : -1; }
  bool is_majority() const {
    const auto agrees = [](const auto& machine) { return machine.second > 0; };
    return 2 * std::ranges::count_if(leads_, agrees) > std::ssize(leads_);
  }

 private:
  std::map<std::string, int> leads_;
};

}  // namespace parley::sim
