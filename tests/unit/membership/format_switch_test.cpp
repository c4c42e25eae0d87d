// When a cluster turns newer formats on, and what that means for nodes that keep to a release.
#include <algorithm>

#include "membership/layout/layout_codec.h"
#include "membership/layout/outdated.h"
#include "membership/records/record_codec.h"
#include "tests/catch.h"
#include "tests/unit/membership/test_cluster.h"

namespace parley::membership {
namespace {

constexpr Features kFeaturesOf05 = 0b11111;

Release any_earlier_release() {
  return GENERATE(from_range(kReleases.begin(), kReleases.end() - 1)).release;
}

// Its nodes begin with the formats of `release`. A test without one runs for each earlier release.
struct OldCluster : TestCluster {
  explicit OldCluster(Release first = any_earlier_release(), std::uint64_t seed = 1)
      : TestCluster(3, seed), release(first), old(features_of(first)) {
    for (const auto& node : nodes) node->features = old;
    boot_all(1);
    REQUIRE(world.run_until([this] { return whole(); }, 30s));
    REQUIRE(formats() == release);
  }
  void restart(std::size_t i, Features features, Duration then = 10s) {
    nodes[i]->kill();
    nodes[i]->features = features;
    REQUIRE(nodes[i]->boot(seeds(3)).ok());
    world.run_for(then);
  }
  Release formats() const { return nodes[0]->gossiper->view()->layout->formats; }
  // A release opens the forms of the saved state up to its own.
  bool can_go_back(const Bytes& state) const { return state.at(4) <= row_of(release).state_form; }
  bool can_go_back(const TestNode& node) const { return can_go_back(node.keeper.kept.value()); }
  auto count_switched() const {
    return std::ranges::count_if(nodes, [this](const auto& node) { return !can_go_back(*node); });
  }

  const Release release;
  const Features old;
};

TEST_CASE("releases: each row has higher numbers than the one before") {
  for (std::size_t i = 0; i < kReleases.size(); ++i) {
    const ReleaseRow& row = kReleases.at(i);
    CHECK(&row_of(row.release) == &row);
    CHECK(parse_release(row.name) == row.release);
    CHECK(newest_formats(features_of(row.release)) == row.release);
    if (i == 0) continue;
    const ReleaseRow& before = kReleases.at(i - 1);
    CHECK(before.feature < row.feature);
    CHECK(before.layout_code < row.layout_code);
    CHECK(before.state_form < row.state_form);
  }
}

TEST_CASE("formats: a layout or a state of a later release is refused") {
  OldCluster cluster(kNewestRelease);
  Layout layout = *cluster[0].gossiper->view()->layout;
  Bytes bytes = encode(layout);
  layout.redis_compat = true;
  const Bytes other = encode(layout);
  char& flags = *std::ranges::mismatch(bytes, other).in1;
  CHECK(flags == 2 * row_of(kNewestRelease).layout_code);
  flags += 2;
  CHECK_FALSE(decode<Layout>(bytes).ok());
  Bytes state = cluster[0].keeper.kept.value();
  ++state.at(4);
  CHECK(decode_state(state).error().message.ends_with("that this version does not know"));
}

TEST_CASE("formats: they come on with the last upgrade, and not before") {
  OldCluster cluster;
  for (const std::size_t i : {0U, 1U}) cluster.restart(i, kFeatures);
  cluster.restart(0, cluster.old);
  cluster.restart(2, kFeatures);
  CHECK(cluster.count_switched() == 0);
  cluster.restart(0, kFeatures);
  CHECK(cluster.count_switched() == 3);
  for (const auto& node : cluster.nodes) {
    for (const ReleaseRow& row : kReleases) CHECK(node->gossiper->view()->has_formats(row.release));
  }
}

TEST_CASE("formats: they stay off (a member went back, and the others have not heard of it)") {
  const Release release = any_earlier_release();
  OldCluster cluster(release, GENERATE(1U, 2U, 3U));
  for (const std::size_t i : {0U, 1U}) cluster.restart(i, kFeatures);
  for (const std::size_t i : {1U, 2U}) cluster.world.cut(cluster[0].address, cluster[i].address);
  cluster.restart(0, cluster.old, 0s);
  cluster.restart(2, kFeatures, 60s);
  for (const Member& member : cluster[2].gossiper->view()->members)
    REQUIRE(member.record.features() == kFeatures);
  CHECK(cluster.count_switched() == 0);
  cluster.world.heal_all();
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 120s));
  CHECK(cluster.count_switched() == 0);
}

TEST_CASE("formats: they and an older joiner never both get in (any order)") {
  const Release release = any_earlier_release();
  std::set<bool> outcomes;
  for (Duration lead = 0ms; lead < 4s; lead += lead / 8 + 20ms) {
    OldCluster cluster(release);
    for (const std::size_t i : {0U, 1U}) cluster.restart(i, kFeatures, 3s);
    cluster.restart(2, kFeatures, lead);
    TestNode joiner(cluster.world, 4, 1);
    joiner.features = cluster.old;
    REQUIRE(joiner.boot(cluster.seeds(1)).ok());
    cluster.world.run_for(10s);
    const Layout& layout = *cluster[0].gossiper->view()->layout;
    CAPTURE(lead.count(), joiner.refused);
    const bool are_on = layout.formats != release;
    CHECK(are_on == (layout.members.size() == 3));
    CHECK(are_on == (joiner.refused.find(joiner.address) != std::string::npos));
    outcomes.insert(are_on);
    joiner.kill();
  }
  CHECK(outcomes.size() == 2);
}

TEST_CASE("formats: a member that keeps to a release is refused with the reason (they are on)") {
  OldCluster cluster;
  TestNode& late = cluster[2];
  const auto earlier_state = late.keeper.kept;
  for (const std::size_t i : {0U, 1U, 2U}) cluster.restart(i, kFeatures);
  late.kill();
  late.features = cluster.old;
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
  CHECK(late.refused.starts_with("--compatible-with " + name_of(cluster.release) +
                                 " comes too late"));
  CHECK(late.refused.ends_with("start without it"));
}

TEST_CASE("formats: a member that runs without them counts as no replica (it missed the vote)") {
  OldCluster cluster;
  for (const std::size_t i : {0U, 1U}) cluster.restart(i, kFeatures);
  const auto turn_on = [](Layout& layout) -> Status {
    layout.formats = kNewestRelease;
    return Done{};
  };
  cluster[0].gossiper->layouts().propose({turn_on}, [](const auto&) {});
  const auto view = [&] { return cluster[0].gossiper->view(); };
  REQUIRE(cluster.world.run_until([&] { return view()->has_formats(kNewestRelease); }, 5s));
  CHECK(view()->find(cluster[2].id)->is_up());
  CHECK_FALSE(view()->find(cluster[2].id)->serves());
  cluster.restart(2, kFeatures);
  CHECK(view()->find(cluster[2].id)->serves());
}

// Five stopped members, whose layout has the code of 0.4 or that of 0.5.
struct UpgradedCluster : TestCluster {
  UpgradedCluster() : TestCluster(5) {
    for (const auto& node : nodes) node->features = features_of(kOldestRelease);
    boot_all(1);
    REQUIRE(world.run_until([this] { return whole(); }, 30s));
    world.run_for(1s);
    Layout earlier = layout();
    earlier.earlier_formats = static_cast<std::uint8_t>(GENERATE(0, 1));
    for (const auto& node : nodes) {
      node->kill();
      SavedState state = decode_state(node->keeper.kept.value()).value();
      state.layout = std::make_shared<const Layout>(earlier);
      state.voter.last = {};
      node->keeper.kept = encode_state(state);
    }
  }
  void start(std::size_t i, Features features) {
    nodes[i]->kill();
    nodes[i]->features = features;
    REQUIRE(nodes[i]->boot(seeds(1)).ok());
    world.run_for(20s);
  }
  Layout layout() const { return *nodes[0]->gossiper->view()->layout; }
};

TEST_CASE("formats: a majority replaces an earlier code by that of 0.6, and 0.7 waits for all") {
  UpgradedCluster cluster;
  for (const std::size_t i : {0U, 1U}) cluster.start(i, kFeatures);
  CHECK(cluster.layout().earlier_formats.has_value());
  CHECK(cluster[0].gossiper->view()->has_formats(Release::V0_6));
  for (const std::size_t i : {2U, 3U}) {
    cluster.start(i, kFeatures);
    CHECK_FALSE(cluster.layout().earlier_formats.has_value());
    CHECK(cluster.layout().formats == Release::V0_6);
  }
  cluster.start(4, kFeatures);
  CHECK(cluster.whole());
  CHECK(cluster.layout().formats == Release::V0_7);
}

TEST_CASE("formats: a node from before 0.6 is refused and locked out, whatever the layout says") {
  UpgradedCluster cluster;
  cluster.start(0, kFeatures);
  const bool has_majority = GENERATE(false, true);
  if (has_majority) {
    for (const std::size_t i : {1U, 2U}) cluster.start(i, kFeatures);
  }
  TestNode& older = cluster[4];
  const auto view = [&] { return cluster[0].gossiper->view(); };
  const auto is_admitted = [&] {
    std::optional<bool> is_answered;
    cluster[0].rpc->serve(runtime::Verb::ReadCopy, runtime::Admission::Members,
                          [](const auto&, const runtime::Responder& respond) { respond(Bytes()); });
    const auto call = older.rpc->call(cluster[0].reached_at(), runtime::Verb::ReadCopy, {}, {},
                                      [&](const Result<Bytes>& body) { is_answered = body.ok(); });
    REQUIRE(cluster.world.run_until([&] { return is_answered.has_value(); }, 5s));
    return *is_answered;
  };
  cluster.start(4, kFeaturesOf05);
  REQUIRE(cluster.layout().earlier_formats.has_value() != has_majority);
  CHECK(view()->find(older.id)->is_up());
  CHECK_FALSE(view()->find(older.id)->serves());
  CHECK_FALSE(is_admitted());
  CHECK(version_obstacles(*view()).starts_with("; 127.0.0.5 runs an earlier version"));

  TestNode joiner(cluster.world, 6, 1);
  joiner.features = kFeaturesOf05;
  REQUIRE(joiner.boot(cluster.seeds(1)).ok());
  REQUIRE(cluster.world.run_until([&] { return !joiner.refused.empty(); }, 3s));
  CHECK(joiner.refused.starts_with(
      "the cluster uses the formats of 0.6, which the earlier version at 127.0.0.6:7401"));
  joiner.kill();

  cluster.start(4, kFeatures);
  CHECK(view()->find(older.id)->serves());
  CHECK(is_admitted());
  CHECK(version_obstacles(*view()).empty());
}

TEST_CASE("formats: a member whose record is doubted counts as having them (it is absent)") {
  OldCluster cluster(kNewestRelease);
  for (const auto& node : cluster.nodes) node->kill();
  SavedState state = decode_state(cluster[0].keeper.kept.value()).value();
  state.marks.clear();
  cluster[0].keeper.kept = encode_state(state);
  REQUIRE(cluster[0].boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return cluster[0].up(); }, 120s));
  for (const Member& member : cluster[0].gossiper->view()->members) {
    CHECK(member.record.features() == kFeatures);
    CHECK(member.record.serves);
  }
}

TEST_CASE("formats: a member whose state has no layout does not start") {
  OldCluster cluster;
  cluster[0].kill();
  SavedState state = decode_state(cluster[0].keeper.kept.value()).value();
  state.layout = nullptr;
  cluster[0].keeper.kept = encode_state(state);
  CHECK(cluster[0].boot({}).error().message.ends_with("has no layout"));
}

TEST_CASE("formats: a founder that gives up its cluster takes those of the one that it joins") {
  OldCluster cluster;
  TestNode founder(cluster.world, 4, 1);
  REQUIRE(founder.boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return founder.up(); }, 5s));
  founder.gossiper->layouts().propose({[](Layout&) -> Status { return Done{}; }},
                                      [](const auto&) {});
  cluster.world.run_for(1s);
  REQUIRE_FALSE(cluster.can_go_back(founder));
  founder.kill();
  REQUIRE(founder.boot(cluster.seeds(1)).ok());
  REQUIRE(cluster.world.run_until([&] { return founder.members() == 4; }, 30s));
  CHECK(cluster.can_go_back(founder));
  founder.kill();
}

TEST_CASE("formats: a vote for them closes the directory to a release that would call it damaged") {
  OldCluster cluster;
  SavedState state = decode_state(cluster[0].keeper.kept.value()).value();
  Layout next = *state.layout;
  const bool are_on = GENERATE(false, true);
  if (are_on) next.formats = kNewestRelease;
  state.voter.last.value = std::make_shared<const Layout>(next);
  CHECK(cluster.can_go_back(encode_state(state)) != are_on);
  CHECK(*decode_state(encode_state(state)).value().voter.last.value == next);
}

}  // namespace
}  // namespace parley::membership
