// What a rule has found, and how many cases become one finding: the worst case is told in full,
// with its cure, and the others are named after it.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace parley::api::doctor {

struct Found {
  std::string summary = {};  // empty: nothing was found
  std::string cure = {};
  std::vector<std::string> nodes = {}, keyspaces = {};
  bool ends_by_itself = false;   // so it is only a notice
  bool spares_requests = false;  // so it is only a warning
};

struct Case {
  std::string subject;  // a node or a keyspace
  std::string summary, cure;
  std::int64_t weight = 0;  // the greatest is the worst
};
using Cases = std::vector<Case>;

Found of_nodes(Cases cases);
Found of_keyspaces(Cases cases);

// "a", "a and b", "a, b, c and 97 more".
std::string some_of(const std::vector<std::string>& names);
// "1 hint", "2 hints".
std::string counted(std::uint64_t count, const std::string& noun);

}  // namespace parley::api::doctor
