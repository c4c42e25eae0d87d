// RecentLines: which lines a node that waits has logged lately. Members may give it different
// reasons in turn, so the last line alone would not keep it from filling the log.
#pragma once

#include <map>
#include <string>

#include "base/units.h"

namespace parley::membership {

class RecentLines {
 public:
  // True at most once in `pause` for each line.
  bool is_due(const std::string& line, Instant now, Duration pause) {
    std::erase_if(logged_, [&](const auto& entry) { return now - entry.second >= pause; });
    return logged_.try_emplace(line, now).second;
  }

 private:
  std::map<std::string, Instant> logged_;
};

}  // namespace parley::membership
