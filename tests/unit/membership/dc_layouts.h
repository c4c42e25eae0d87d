// Lettered layouts with data centres, made by the edits that operators use.
#pragma once

#include "membership/layout/dc_edits.h"
#include "tests/unit/membership/test_layouts.h"

namespace parley::membership::lettered {

inline Applicant applicant_in(const std::string& dc, char name) {
  Applicant applicant{record_of(name), 1};
  applicant.record.dc = dc;
  return applicant;
}

inline Layout after_change(const Layout& begun) {
  return after(after(begun, hand_over), end_with_all);
}

// Adds a centre with these members, and no replicas. The first centre is called "east".
inline Layout with_dc(Layout layout, const std::string& dc, std::string_view members) {
  layout = after(layout, add_dc, dc, "east");
  for (const char name : members) layout = after(layout, begin_join, applicant_in(dc, name));
  return after_change(layout);
}

inline KeyspaceSettings placed(std::vector<DcFactor> factors, std::vector<std::string> homes = {}) {
  return {.factors = std::move(factors), .homes = std::move(homes)};
}

// `default` has three replicas in east, which is its home, and three in west.
inline Layout east_and_west(std::string_view east = "ABC", std::string_view west = "DEF") {
  return after_change(after(with_dc(layout_of(east), "west", west), alter_keyspace, "default",
                            placed({{"east", 3}, {"west", 3}})));
}

inline std::vector<NodeId> ids_of_letters(std::string_view names) {
  std::vector<NodeId> ids;
  for (const char name : names) ids.push_back(id(name));
  return ids;
}

}  // namespace parley::membership::lettered
