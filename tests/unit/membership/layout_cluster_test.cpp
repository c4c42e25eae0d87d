// Whole nodes under a layout: what their membership makes of joins, leaves and removals. The same
// without a layout is in cluster_test.cpp, leave_test.cpp and remove_test.cpp.
#include "membership/layout/ring_edits.h"
#include "tests/catch.h"
#include "tests/unit/membership/test_cluster.h"

namespace parley::membership {
namespace {

// Three members that hold data, and a fourth node that does not run.
struct FilledCluster : TestCluster {
  FilledCluster() : TestCluster(4) {
    for (std::size_t i = 0; i < 3; ++i) REQUIRE(nodes[i]->boot(seeds(1)).ok());
    REQUIRE(settles_at(3));
    for (std::size_t i = 0; i < 3; ++i) nodes[i]->holds_data = true;
  }
  ViewPtr first_view() const { return nodes[0]->gossiper->view(); }
  bool settles_at(std::size_t members) {
    return world.run_until(
        [&] {
          return nodes[0]->members() == members && first_view()->change == nullptr &&
                 nodes[0]->gossiper->views_agree();
        },
        10s);
  }
  void choose(const LayoutEdit& edit) {
    std::optional<bool> is_chosen;
    nodes[0]->gossiper->layouts().propose({edit},
                                          [&](const auto& layout) { is_chosen = layout.ok(); });
    REQUIRE(world.run_until([&] { return is_chosen.has_value(); }, 10s));
    REQUIRE(is_chosen == true);
  }
  // The fourth node is in the layout, and has yet to copy its share.
  TestNode& begin_copying() {
    TestNode& joiner = *nodes[3];
    REQUIRE(joiner.boot(seeds(1)).ok());
    REQUIRE(world.run_until([&] { return joiner.becomes == joiner.id; }, 3s));
    joiner.begin_again(seeds(1));
    REQUIRE(world.run_until([&] { return joiner.up(); }, 3s));
    return joiner;
  }
  std::string refusal_at_restart(TestNode& node) {
    node.kill();
    REQUIRE(node.boot({}).ok());
    REQUIRE(world.run_until([&] { return !node.refused.empty(); }, 10s));
    return node.refused;
  }
};

TEST_CASE("layout: a joiner owns nothing until it has its data, and writes go on",
          "[membership][cluster]") {
  FilledCluster cluster;
  TestNode& joiner = cluster.begin_copying();
  cluster.world.run_for(10s);
  CHECK(joiner.gossiper->ring_status() == ring::RingStatus::Joining);
  CHECK(cluster.first_view()->ring->nodes().size() == 3);
  CHECK(cluster[0].gossiper->accepts_writes());
  joiner.gossiper->begin_serving();
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 3s));
  CHECK(joiner.gossiper->ring_status() == ring::RingStatus::Normal);
  CHECK(cluster.first_view()->ring->nodes().size() == 4);
}

TEST_CASE("layout: a node whose join was aborted joins again under a new id",
          "[membership][cluster]") {
  FilledCluster cluster;
  TestNode& joiner = cluster.begin_copying();
  const NodeId aborted = joiner.id;
  joiner.kill();
  cluster.choose([&](Layout& layout) { return abort_change(layout, aborted); });
  CHECK(cluster.refusal_at_restart(joiner).find("as a new node") != std::string::npos);
  REQUIRE(joiner.becomes != aborted);
  joiner.begin_again({});  // its disk knows the members
  REQUIRE(cluster.world.run_until([&] { return joiner.up(); }, 5s));
  joiner.gossiper->begin_serving();
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
  CHECK(cluster.first_view()->find(aborted) == nullptr);
}

TEST_CASE("layout: whoever has left is told so, however old its disk is", "[membership][cluster]") {
  FilledCluster cluster;
  TestNode& leaver = cluster[2];
  const auto backup = leaver.keeper.kept;
  cluster.choose([&](Layout& layout) { return begin_leave(layout, leaver.id); });
  REQUIRE(cluster.world.run_until([&] { return leaver.changes->has_left(); }, 5s));
  CHECK(leaver.refused.empty());
  if (GENERATE(false, true)) leaver.keeper.kept = backup;
  CHECK(cluster.refusal_at_restart(leaver).find("has left its cluster") != std::string::npos);
  CHECK(cluster.settles_at(2));
}

TEST_CASE("layout: a node that was removed is refused when it comes back",
          "[membership][cluster]") {
  FilledCluster cluster;
  TestNode& lost = cluster[2];
  lost.kill();
  REQUIRE(cluster.world.run_until([&] { return cluster.all_see(lost, Liveness::Dead); }, 10s));
  cluster.choose([&](Layout& layout) { return begin_removal(layout, {lost.id}); });
  REQUIRE(cluster.settles_at(2));
  CHECK(cluster.refusal_at_restart(lost).find("was removed from its") != std::string::npos);
}

TEST_CASE("layout: a node that knows no layouts is refused by name", "[membership][cluster]") {
  FilledCluster cluster;
  TestNode& older = cluster[3];
  older.features = features_of(Protocol::Consent);
  REQUIRE(older.boot(cluster.seeds(1)).ok());
  REQUIRE(cluster.world.run_until([&] { return !older.refused.empty(); }, 3s));
  CHECK(older.refused.find("the earlier version at 127.0.0.4:7401") != std::string::npos);
}

TEST_CASE("layout: a cluster gets its first one when its last member is upgraded",
          "[membership][cluster]") {
  TestCluster cluster(3, Protocol::Consent);
  cluster.boot_all(1);
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
  const std::uint64_t ring = cluster[0].gossiper->view()->ring->digest();
  for (auto& node : cluster.nodes) {
    CHECK(cluster[0].gossiper->view()->layout == nullptr);
    node->kill();
    node->features = features_of(Protocol::Layout);
    REQUIRE(node->boot({}).ok());
    cluster.world.run_for(5s);
    REQUIRE(cluster.whole());
  }
  for (auto& node : cluster.nodes) {
    CHECK(node->gossiper->view()->layout != nullptr);
    CHECK(node->gossiper->view()->ring->digest() == ring);
  }
}

}  // namespace
}  // namespace parley::membership
