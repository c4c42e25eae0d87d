#include "membership/layout/dc_labels.h"

#include "tests/catch.h"
#include "tests/unit/membership/dc_layouts.h"

namespace parley::membership {
namespace {

TEST_CASE("dc labels: the first centre takes no member that is labelled for another",
          "[membership]") {
  struct Row {
    std::vector<std::string> labels;
    std::string name, refusal;
  };
  for (const Row& row : std::vector<Row>{
           {{"default", "default", "default"}, "west", ""},
           {{"east", "EAST", "default"}, "west", ""},
           {{"east", "east", "east"}, "east", ""},
           {{"zone-a", "zone-b", "zone-c"}, "west", ""},
           {{"east", "west", "west"}, "west", ": 127.0.0.2 (--dc west), 127.0.0.3 (--dc west)."},
           {{"default", "default", "West"}, "west", "`parley decommission 127.0.0.3`"},
           {{"east", "east", "west"}, "north", ": 127.0.0.3 (--dc west)."},
           {{"east", "east", "west"}, "east", ": 127.0.0.3 (--dc west)."},
           {{"west", "west", "west"}, "west", "`parley dc add east --first west`"},
       }) {
    const Layout layout = lettered::layout_of("ABC");
    View view = lettered::view_of(layout);
    for (std::size_t i = 0; i < 3; ++i) view.members[i].record.dc = row.labels[i];
    const Status meant = check_dc_labels(view, layout, row.name, "east");
    CAPTURE(row.labels, row.name);
    REQUIRE(meant.ok() == row.refusal.empty());
    if (!meant) CHECK(meant.error().message.find(row.refusal) != std::string::npos);
  }
}

}  // namespace
}  // namespace parley::membership
