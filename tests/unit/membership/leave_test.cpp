// A member leaves the ring for good, in a cluster without a layout.
#include "membership/consent/steps.h"
#include "membership/records/record_codec.h"
#include "tests/catch.h"
#include "tests/unit/membership/test_cluster.h"

namespace parley::membership {
namespace {

using ring::RingStatus;

struct Asked {
  std::optional<Status> answer;
  std::string why() const { return !answer || answer->ok() ? "" : answer->error().message; }
};

std::shared_ptr<Asked> ask_to_leave(TestNode& node) {
  auto asked = std::make_shared<Asked>();
  node.gossiper->consent().leave_ring([asked](const Status& answer) { asked->answer = answer; });
  return asked;
}

struct Four : TestCluster {
  Four() : TestCluster(4, Protocol::Consent) {
    boot_all(2);
    REQUIRE(world.run_until([this] { return whole(); }, 5s));
    for (auto& node : nodes) node->holds_data = true;
  }
  void begin(std::size_t i) {
    const auto asked = ask_to_leave(*nodes[i]);
    REQUIRE(world.run_until([&] { return asked->answer.has_value(); }, 3s));
    INFO(asked->why());
    REQUIRE(asked->answer->ok());
  }
  void go(std::size_t i) {
    begin(i);
    nodes[i]->gossiper->consent().hand_over();
    world.run_for(1s);
    nodes[i]->gossiper->consent().end_change();
    REQUIRE(world.run_until([&] { return nodes[0]->members() == 3; }, 5s));
  }
  std::size_t owners() const { return nodes[0]->gossiper->view()->ring->nodes().size(); }
};

TEST_CASE("leave: a member owns its slots until it empties itself, and then is none",
          "[membership][cluster]") {
  Four cluster;
  cluster.begin(3);
  CHECK(cluster.owners() == 4);
  const auto step = [&](std::size_t owners) {
    return cluster.world.run_until(
        [&] { return cluster.owners() == owners && cluster[0].gossiper->views_agree(); }, 5s);
  };
  REQUIRE(
      cluster.world.run_until([&] { return cluster[0].gossiper->view()->change != nullptr; }, 5s));
  cluster[3].gossiper->consent().hand_over();
  CHECK(step(3));
  cluster[3].gossiper->consent().step_back();
  CHECK(step(4));
  CHECK(cluster[3].gossiper->ring_status() == RingStatus::Leaving);
  cluster[3].gossiper->consent().stay_on_ring();
  CHECK(cluster[3].gossiper->ring_status() == RingStatus::Normal);
  cluster.go(3);
  CHECK(step(3));
  CHECK(cluster[0].gossiper->view()->find(cluster[3].id) == nullptr);
  CHECK(cluster[0].gossiper->view()->change == nullptr);
}

TEST_CASE("leave: one at a time, and only while all others serve", "[membership][cluster]") {
  Four cluster;
  const auto why = [&](std::size_t i) {
    const auto asked = ask_to_leave(cluster[i]);
    cluster.world.run_until([&] { return asked->answer.has_value(); }, 5s);
    return asked->why();
  };
  SECTION("two ask at the same moment") {
    const auto one = ask_to_leave(cluster[2]), other = ask_to_leave(cluster[3]);
    REQUIRE(cluster.world.run_until([&] { return one->answer && other->answer; }, 5s));
    CHECK(!(one->answer->ok() && other->answer->ok()));
  }
  SECTION("one leaves already") {
    cluster.begin(2);
    REQUIRE(cluster.world.run_until([&] { return cluster[3].gossiper->view()->change != nullptr; },
                                    5s));
    CHECK(why(3) == "the node at 127.0.0.3:7401 leaves at the moment: only one node can at a time");
    // Nor does anybody join.
    TestNode next(cluster.world, 5, 1, cluster.protocol);
    REQUIRE(next.boot(cluster.seeds(1)).ok());
    REQUIRE(cluster.world.run_until([&] { return !next.refused.empty(); }, 3s));
    next.begin_again(cluster.seeds(1));
    cluster.world.run_for(5s);
    CHECK_FALSE(next.up());
    next.kill();
  }
  SECTION("one is down") {
    cluster[1].kill();
    REQUIRE(cluster.world.run_until([&] { return !cluster[3].sees_up(cluster[1]); }, 30s));
    REQUIRE(cluster.world.run_until([&] { return cluster[3].sees(cluster[1]) == Liveness::Dead; },
                                    30s));
    CHECK(why(3).find("all other nodes have to serve, and these do not: 127.0.0.2. Start") == 0);
  }
}

TEST_CASE("leave: not before all members know how to, but for one that is lost",
          "[membership][cluster]") {
  Four cluster;
  TestNode& node = cluster[0];
  node.kill();
  auto state = *decode_state(*node.keeper.kept);
  NodeRecord first = state.nodes.front();  // as one of the first release
  first.node = {};
  first.node.octets[0] = 99;
  first.generation = first.version = 1;
  first.address = "127.0.0.99";
  first.ring = {first.node, 1, RingStatus::Normal, "default", {5}};
  state.nodes.push_back(first);
  node.keeper.kept = encode_state(state);
  REQUIRE(node.boot({}).ok());
  const auto all_see_it = [&](bool dead) {
    return std::all_of(cluster.nodes.begin(), cluster.nodes.end(), [&](const auto& one) {
      const Member* member = one->up() ? one->gossiper->view()->find(first.node) : nullptr;
      return member != nullptr && (!dead || member->liveness == Liveness::Dead);
    });
  };
  REQUIRE(cluster.world.run_until([&] { return all_see_it(false); }, 5s));
  CHECK(
      ask_to_leave(cluster[3])->why() ==
      "the node at 127.0.0.99 runs an earlier version of Parley, which cannot do this: upgrade it "
      "first");
  REQUIRE(cluster.world.run_until([&] { return all_see_it(true); }, 60s));
  std::optional<bool> removes;
  cluster[3].gossiper->consent().remove_members(
      {first.node}, false, [&](const Status& status) { removes = status.ok(); });
  REQUIRE(cluster.world.run_until([&] { return removes.has_value(); }, 3s));
  CHECK(*removes);
}

TEST_CASE("leave: the only node stays", "[membership][cluster]") {
  TestCluster cluster(1, Protocol::Consent);
  REQUIRE(cluster[0].boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return cluster[0].up(); }, 1s));
  CHECK(ask_to_leave(cluster[0])->why() == "it is the only node");
}

TEST_CASE("leave: not with all data, when no other node has keys", "[membership][cluster]") {
  Four cluster;
  for (std::size_t i = 1; i < 4; ++i) {
    TestNode& node = cluster[i];
    node.kill();
    auto state = *decode_state(*node.keeper.kept);
    for (NodeRecord& record : state.nodes) {
      if (record.node == node.id) record.ring.slots.clear();
    }
    node.keeper.kept = encode_state(state);
    REQUIRE(node.boot({}).ok());
  }
  REQUIRE(cluster.world.run_until([&] { return cluster.whole() && cluster.owners() == 1; }, 30s));
  CHECK(ask_to_leave(cluster[0])->why().find("no other node has keys") == 0);
  CHECK(cluster[0].gossiper->ring_status() == RingStatus::Normal);
}

TEST_CASE("leave: a step is told to be saved when it is on disk", "[membership][cluster]") {
  Four cluster;
  cluster.begin(3);
  const auto on_disk = [&] {
    const SavedState state = *decode_state(*cluster[3].keeper.kept);
    const auto own = std::find_if(state.nodes.begin(), state.nodes.end(),
                                  [&](const auto& record) { return record.node == cluster[3].id; });
    return own->ring.status;
  };
  for (const auto status : {RingStatus::Leaving, RingStatus::Normal}) {
    if (status == RingStatus::Normal) cluster[3].gossiper->consent().stay_on_ring();
    std::optional<RingStatus> saved;
    cluster[3].gossiper->consent().when_saved([&] { saved = on_disk(); });
    REQUIRE(cluster.world.run_until([&] { return saved.has_value(); }, 1s));
    CHECK(*saved == status);
  }
}

TEST_CASE("leave: whoever has left is told so, however old its disk is", "[membership][cluster]") {
  Four cluster;
  const auto old = cluster[3].keeper.kept;
  const bool from_backup = GENERATE(false, true);
  cluster.go(3);
  REQUIRE(cluster.world.run_until([&] { return cluster[1].members() == 3; }, 5s));
  cluster[3].kill();
  if (from_backup) cluster[3].keeper.kept = old;
  REQUIRE(cluster[3].boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return !cluster[3].refused.empty(); }, 10s));
  CHECK(cluster[3].refused.find("has left its cluster") != std::string::npos);
  cluster.world.run_for(5s);
  CHECK(cluster.owners() == 3);
}

TEST_CASE("leave: one that nobody heard leaving goes on with it after a restart",
          "[membership][cluster]") {
  Four cluster;
  cluster.begin(3);
  cluster[3].gossiper->consent().hand_over();
  cluster.world.run_for(1s);
  for (std::size_t i = 0; i < 3; ++i) cluster.world.cut(cluster[i].address, cluster[3].address);
  cluster[3].gossiper->consent().end_change();
  cluster.world.run_for(50ms);
  cluster[3].kill();
  cluster.world.heal_all();
  REQUIRE(cluster[3].boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return cluster[3].up(); }, 30s));
  CHECK(cluster[3].gossiper->ring_status() == RingStatus::Emptying);
  CHECK_FALSE(cluster[3].gossiper->consent().may_stay());
  cluster[3].gossiper->consent().stay_on_ring();
  CHECK(cluster[3].gossiper->ring_status() == RingStatus::Emptying);
}

TEST_CASE("leave: a member that is restored from an earlier backup hears of it too",
          "[membership][cluster]") {
  TestCluster cluster(5, Protocol::Consent);
  cluster.boot_all(2);
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
  for (auto& node : cluster.nodes) node->holds_data = true;
  cluster.world.run_for(11s);
  const auto backup = cluster[2].keeper.kept;
  const auto restart = [&](std::size_t i) {
    cluster[i].kill();
    REQUIRE(cluster[i].boot({}).ok());
    REQUIRE(cluster.world.run_until(
        [&] { return cluster[i].up() && cluster[0].gossiper->views_agree(); }, 30s));
  };
  restart(4);  // in a boot that the backup does not know
  cluster.world.run_for(3s);
  const auto asked = ask_to_leave(cluster[4]);
  REQUIRE(cluster.world.run_until([&] { return asked->answer && asked->answer->ok(); }, 3s));
  cluster[4].gossiper->consent().hand_over();
  cluster.world.run_for(1s);
  cluster[4].gossiper->consent().end_change();
  REQUIRE(cluster.world.run_until([&] { return cluster[0].members() == 4; }, 5s));
  cluster[4].kill();
  cluster.world.run_for(2s);
  // Whoever has started since knows nobody who answers for the one that has left.
  for (const std::size_t i : {0U, 1U, 2U, 2U, 2U, 3U}) restart(i);
  cluster.world.run_for(11s);
  TestNode& restored = cluster[2];
  restored.kill();
  restored.keeper.kept = backup;
  restored.generation = 1;
  REQUIRE(restored.boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return !restored.refused.empty(); }, 90s));
  restored.becomes = restored.id;
  restored.begin_again({});
  CHECK(cluster.world.run_until(
      [&] { return restored.up() && restored.members() == 4 && restored.gossiper->views_agree(); },
      60s));
}

}  // namespace
}  // namespace parley::membership
