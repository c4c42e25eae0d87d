// Whole nodes of membership in data centres: who gets in, and in which centre.
#include "membership/layout/dc_edits.h"
#include "tests/catch.h"
#include "tests/unit/membership/test_cluster.h"

namespace parley::membership {
namespace {

Status add_west(Layout& layout) { return add_dc(layout, "west", "east"); }

// The error's message, or "ok".
std::string outcome_of(TestCluster& cluster, const LayoutEdit& edit) {
  std::string outcome;
  cluster[0].gossiper->layouts().propose({edit}, [&outcome](const Result<LayoutPtr>& chosen) {
    outcome = chosen ? "ok" : chosen.error().message;
  });
  REQUIRE(cluster.world.run_until([&] { return !outcome.empty(); }, 20s));
  return outcome;
}

// The founder has no --dc. The nodes from `first_of_west` on are in west.
void boot_two_dcs(TestCluster& cluster, std::size_t first_of_west) {
  REQUIRE(cluster[0].boot(cluster.seeds(1)).ok());
  REQUIRE(cluster.world.run_until([&] { return cluster[0].up(); }, 10s));
  REQUIRE(outcome_of(cluster, add_west) == "ok");
  for (std::size_t i = 1; i < cluster.nodes.size(); ++i) {
    cluster[i].dc = i < first_of_west ? "east" : "west";
    REQUIRE(cluster[i].boot(cluster.seeds(1)).ok());
  }
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 60s));
}

TEST_CASE("centres: a joiner is refused with the cause") {
  TestCluster cluster(3);
  boot_two_dcs(cluster, 2);
  TestNode joiner(cluster.world, 4, 1);
  joiner.dc = "west";
  std::string cause;
  SECTION("its centre is unknown") {
    joiner.dc = "wset";
    cause = "no data centre 'wset' (the cluster has east, west)";
  }
  SECTION("its version is older") {
    joiner.features = features_of(Release::V0_6);
    cause = "earlier version at 127.0.0.4";
  }
  SECTION("it is to replace a member of another centre") {
    cluster[1].kill();
    joiner.replaces = cluster[1].address;
    cause = "127.0.0.2:7401, which is in east";
  }
  REQUIRE(joiner.boot(cluster.seeds(1)).ok());
  REQUIRE(cluster.world.run_until([&] { return !joiner.refused.empty(); }, 60s));
  CAPTURE(joiner.refused);
  CHECK(joiner.refused.find(cause) != std::string::npos);
  CHECK(joiner.becomes.is_nil());
  joiner.kill();
}

TEST_CASE("centres: a member stays in its recorded centre, whatever its --dc says") {
  TestCluster cluster(3);
  boot_two_dcs(cluster, 2);
  cluster[2].kill();
  cluster[2].dc = "east";
  REQUIRE(cluster[2].boot(cluster.seeds(1)).ok());
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 30s));
  for (const auto& node : cluster.nodes) {
    const ViewPtr view = node->gossiper->view();
    CHECK(view->find(cluster[0].id)->record.dc == "east");
    CHECK(view->find(cluster[2].id)->record.dc == "west");
    CHECK(view->is_local(cluster[2].id) == (node->id == cluster[2].id));
  }
}

}  // namespace
}  // namespace parley::membership
