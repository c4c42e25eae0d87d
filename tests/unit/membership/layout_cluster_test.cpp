// Whole nodes: what their membership makes of joins, leaves and removals.
#include <set>

#include "membership/layout/ring_edits.h"
#include "membership/records/record_codec.h"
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
    CHECK(joiner.refused ==
          "the cluster holds data: this node copies its share before it takes part");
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

TEST_CASE("layout: a member that is restored from a backup learns of the changes since",
          "[membership][cluster]") {
  FilledCluster cluster;
  cluster.begin_copying().gossiper->begin_serving();
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
  cluster.world.run_for(11s);
  TestNode &restored = cluster[2], &leaver = cluster[3];
  const auto backup = restored.keeper.kept;
  const auto restart = [&](TestNode& node) {
    node.kill();
    REQUIRE(node.boot({}).ok());
    REQUIRE(
        cluster.world.run_until([&] { return node.up() && node.gossiper->views_agree(); }, 30s));
  };
  leaver.rebuilding = false;
  restart(leaver);  // The backup does not know this boot.
  cluster.choose([&](Layout& layout) { return begin_leave(layout, leaver.id); });
  REQUIRE(cluster.world.run_until([&] { return leaver.changes->has_left(); }, 5s));
  leaver.kill();
  cluster.choose([&](Layout& layout) { return begin_shift(layout, restored.id, {"", 8}); });
  REQUIRE(cluster.settles_at(3));
  // Whoever has started since knows nobody who answers for the one that has left.
  for (const std::size_t i : {0U, 1U, 2U, 2U, 2U}) restart(cluster[i]);
  cluster.world.run_for(11s);
  const std::uint64_t ring = cluster.first_view()->ring->digest();
  cluster[0].views.clear();

  restored.kill();
  restored.keeper.kept = backup;
  restored.generation = 1;
  REQUIRE(restored.boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return !restored.refused.empty(); }, 90s));
  restored.becomes = restored.id;
  restored.begin_again({});
  REQUIRE(cluster.world.run_until(
      [&] { return restored.members() == 3 && restored.gossiper->views_agree(); }, 60s));
  CHECK(restored.gossiper->view()->find(restored.id)->record.ring.slots.size() == 8);
  for (const ViewPtr& view : cluster[0].views) CHECK(view->ring->digest() == ring);
}

// A join begins with the ring that was there before it, and its hand-over has the one after it.
TEST_CASE("ring saved: once the disk has this very step (a slow disk)", "[membership][cluster]") {
  FilledCluster cluster;
  TestNode& slow = cluster[2];
  slow.keeper.delay = 500ms;
  std::set<std::uint64_t> unsaved, saved;
  const auto watch = [&] {
    const ViewPtr view = slow.gossiper->view();
    const std::uint64_t stage = view->layout->stage;
    const bool is_new = (view->ring_saved ? saved : unsaved).insert(stage).second;
    if (is_new && view->ring_saved)
      CHECK(decode_state(slow.keeper.kept.value()).value().layout->stage >= stage);
    return false;
  };
  TestNode& joiner = cluster.begin_copying();
  cluster.world.run_until(watch, 5s);
  joiner.gossiper->begin_serving();
  cluster.world.run_until(watch, 10s);
  CHECK(cluster.whole());
  CHECK(unsaved.size() == 3);
  CHECK(saved.contains(cluster.first_view()->layout->stage));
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

}  // namespace
}  // namespace parley::membership
