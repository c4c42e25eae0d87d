#include "api/doctor/found.h"

#include <algorithm>
#include <functional>
#include <set>

namespace parley::api::doctor {

Found of_nodes(Cases cases) {
  if (cases.empty()) return {};
  std::ranges::stable_sort(cases, std::greater{}, &Case::weight);
  Found out{cases.front().summary, cases.front().cure};
  std::set<std::string> named;
  for (const Case& one : cases) {
    if (named.insert(one.subject).second) out.nodes.push_back(one.subject);
  }
  if (out.nodes.size() > 1)
    out.summary += " (likewise " + some_of({out.nodes.begin() + 1, out.nodes.end()}) + ")";
  return out;
}

Found of_keyspaces(Cases cases) {
  Found out = of_nodes(std::move(cases));
  out.keyspaces.swap(out.nodes);
  return out;
}

std::string some_of(const std::vector<std::string>& names) {
  constexpr std::size_t kMaxNames = 3;
  std::string out;
  for (std::size_t i = 0; i < names.size(); ++i) {
    if (i == kMaxNames) return out + " and " + std::to_string(names.size() - i) + " more";
    if (i > 0) out += i + 1 == names.size() ? " and " : ", ";
    out += names[i];
  }
  return out;
}

std::string counted(std::uint64_t count, const std::string& noun) {
  return std::to_string(count) + " " + noun + (count == 1 ? "" : "s");
}

}  // namespace parley::api::doctor
