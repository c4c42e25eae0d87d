// When a cluster turns the formats of 0.5 on, and what that means for nodes that keep to 0.4.
#include <algorithm>

#include "membership/records/record_codec.h"
#include "tests/catch.h"
#include "tests/unit/membership/test_cluster.h"

namespace parley::membership {
namespace {

// The highest form of the saved state that 0.4.0 opens is 4.
bool can_go_back(const Bytes& state) { return state.at(4) <= 4; }
bool can_go_back(const TestNode& node) { return can_go_back(node.keeper.kept.value()); }

struct OldCluster : TestCluster {
  explicit OldCluster(std::uint64_t seed = 1) : TestCluster(3, Protocol::Layout, seed) {
    for (const auto& node : nodes) node->features = kFeaturesOfRelease4;
    boot_all(1);
    REQUIRE(world.run_until([this] { return whole(); }, 30s));
  }
  void restart(std::size_t i, Features features, Duration then = 10s) {
    nodes[i]->kill();
    nodes[i]->features = features;
    REQUIRE(nodes[i]->boot(seeds(3)).ok());
    world.run_for(then);
  }
  auto count_switched() const {
    return std::ranges::count_if(nodes, [](const auto& node) { return !can_go_back(*node); });
  }
};

TEST_CASE("formats: they come on with the last upgrade, and not before") {
  OldCluster cluster;
  for (const std::size_t i : {0U, 1U}) cluster.restart(i, kFeatures);
  cluster.restart(0, kFeaturesOfRelease4);
  cluster.restart(2, kFeatures);
  CHECK(cluster.count_switched() == 0);
  cluster.restart(0, kFeatures);
  CHECK(cluster.count_switched() == 3);
  for (const auto& node : cluster.nodes) CHECK(node->gossiper->view()->layout->uses_release5);
}

TEST_CASE("formats: they stay off (a member went back, and the others have not heard of it)") {
  OldCluster cluster(GENERATE(1U, 2U, 3U));
  for (const std::size_t i : {0U, 1U}) cluster.restart(i, kFeatures);
  for (const std::size_t i : {1U, 2U}) cluster.world.cut(cluster[0].address, cluster[i].address);
  cluster.restart(0, kFeaturesOfRelease4, 0s);
  cluster.restart(2, kFeatures, 60s);
  REQUIRE(cluster[2].gossiper->view()->lacking(Feature::Release5).empty());
  CHECK(cluster.count_switched() == 0);
  cluster.world.heal_all();
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 120s));
  CHECK(cluster.count_switched() == 0);
}

TEST_CASE("formats: they and an older joiner never both get in (any order)") {
  std::set<bool> outcomes;
  for (Duration lead = 0ms; lead < 4s; lead += lead / 8 + 20ms) {
    OldCluster cluster;
    for (const std::size_t i : {0U, 1U}) cluster.restart(i, kFeatures, 3s);
    cluster.restart(2, kFeatures, lead);
    TestNode joiner(cluster.world, 4, 1);
    joiner.features = kFeaturesOfRelease4;
    REQUIRE(joiner.boot(cluster.seeds(1)).ok());
    cluster.world.run_for(10s);
    const Layout& layout = *cluster[0].gossiper->view()->layout;
    CAPTURE(lead.count(), joiner.refused);
    CHECK(layout.uses_release5 == (layout.members.size() == 3));
    CHECK(layout.uses_release5 == (joiner.refused.find(joiner.address) != std::string::npos));
    outcomes.insert(layout.uses_release5);
    joiner.kill();
  }
  CHECK(outcomes.size() == 2);
}

TEST_CASE("formats: a member that keeps to 0.4 is refused with the reason (they are on)") {
  OldCluster cluster;
  TestNode& late = cluster[2];
  const auto earlier_state = late.keeper.kept;
  for (const std::size_t i : {0U, 1U, 2U}) cluster.restart(i, kFeatures);
  late.kill();
  late.features = kFeaturesOfRelease4;
  SECTION("its disk knows that") {
    const Status started = late.boot(cluster.seeds(1));
    REQUIRE_FALSE(started.ok());
    late.refused = started.error().message;
  }
  SECTION("its disk is from before") {
    late.keeper.kept = earlier_state;
    REQUIRE(late.boot(cluster.seeds(1)).ok());
    cluster.world.run_for(10s);
  }
  CHECK(late.refused.starts_with("--compatible-with 0.4 comes too late"));
}

TEST_CASE("formats: a member that runs without them counts as no replica (it missed the vote)") {
  OldCluster cluster;
  for (const std::size_t i : {0U, 1U}) cluster.restart(i, kFeatures);
  const auto turn_on = [](Layout& layout) -> Status {
    layout.uses_release5 = true;
    return Done{};
  };
  cluster[0].gossiper->layouts().propose({turn_on}, [](const auto&) {});
  const auto view = [&] { return cluster[0].gossiper->view(); };
  REQUIRE(cluster.world.run_until([&] { return view()->layout->uses_release5; }, 5s));
  CHECK(view()->find(cluster[2].id)->is_up());
  CHECK_FALSE(view()->find(cluster[2].id)->serves());
  cluster.restart(2, kFeatures);
  CHECK(view()->find(cluster[2].id)->serves());
}

TEST_CASE("formats: a founder that gives up its cluster takes those of the one that it joins") {
  OldCluster cluster;
  TestNode founder(cluster.world, 4, 1);
  REQUIRE(founder.boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return founder.up(); }, 5s));
  founder.gossiper->layouts().propose({[](Layout&) -> Status { return Done{}; }},
                                      [](const auto&) {});
  cluster.world.run_for(1s);
  REQUIRE_FALSE(can_go_back(founder));
  founder.kill();
  REQUIRE(founder.boot(cluster.seeds(1)).ok());
  REQUIRE(cluster.world.run_until([&] { return founder.members() == 4; }, 30s));
  CHECK(can_go_back(founder));
  founder.kill();
}

TEST_CASE("formats: a vote for them closes the directory to 0.4, which would call it damaged") {
  OldCluster cluster;
  SavedState state = decode_state(cluster[0].keeper.kept.value()).value();
  Layout next = *state.layout;
  next.uses_release5 = GENERATE(false, true);
  state.voter.last.value = std::make_shared<const Layout>(next);
  CHECK(can_go_back(encode_state(state)) != next.uses_release5);
  CHECK(*decode_state(encode_state(state)).value().voter.last.value == next);
}

}  // namespace
}  // namespace parley::membership
