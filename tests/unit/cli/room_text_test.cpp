// Whether the disks have room for a change.
#include "tools/cli/print/room_text.h"

#include "tests/catch.h"

namespace parley::cli {
namespace {

TEST_CASE("room warnings: the nodes of a machine copy to one disk", "[cli]") {
  client::ClusterStatus status;
  client::RingPlan plan;
  for (const std::uint32_t seat : {1U, 2U}) {
    client::StatusRow& row = status.nodes.emplace_back();
    row.node = std::to_string(seat);
    row.free_bytes = row.capacity_bytes = 100;
    plan.others.push_back({.address = "", .node = row.node, .gains_bytes = 60});
  }
  CHECK(room_warnings(status, plan).empty());
  for (client::StatusRow& row : status.nodes) row.machine = 7;
  const auto warnings = room_warnings(status, plan);
  REQUIRE(warnings.size() == 1);
  CHECK(warnings[0].find("copy about 120 ") != std::string::npos);
}

}  // namespace
}  // namespace parley::cli
