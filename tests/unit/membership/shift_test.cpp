// A member takes another stand on the ring, and serves on, in a cluster without a layout.
#include "membership/consent/steps.h"
#include "tests/catch.h"
#include "tests/unit/membership/test_cluster.h"

namespace parley::membership {
namespace {

using ring::RingStatus;

struct Five : TestCluster {
  explicit Five(bool has_racks = false) : TestCluster(5, Protocol::Consent) {
    for (std::size_t i = 0; i < 5 && has_racks; ++i) nodes[i]->rack = "r" + std::to_string(i % 3);
    boot_all(2);
    REQUIRE(world.run_until([this] { return whole(); }, 5s));
    for (auto& node : nodes) node->holds_data = true;
  }
  // Empty: it has begun.
  std::string shift(std::size_t i, const ring::ShiftWish& wish) {
    std::optional<Status> answer;
    nodes[i]->gossiper->consent().shift_on_ring(wish,
                                                [&](const Status& status) { answer = status; });
    REQUIRE(world.run_until([&] { return answer.has_value(); }, 5s));
    return answer->ok() ? "" : answer->error().message;
  }
  const ring::RingRecord& ring_of(std::size_t at, std::size_t node) {
    return nodes[at]->gossiper->view()->find(nodes[node]->id)->record.ring;
  }
  bool come_to(std::size_t node, RingStatus wanted) {
    return world.run_until(
        [&] {
          for (std::size_t i = 0; i < 5; ++i) {
            if (!nodes[i]->up() || ring_of(i, node).status != wanted) return false;
          }
          return nodes[0]->gossiper->views_agree();
        },
        20s);
  }
  std::size_t vnodes(std::size_t at, std::size_t node) { return ring_of(at, node).slots.size(); }
};

TEST_CASE("shift: a member gets another weight in two steps", "[membership][cluster]") {
  Five cluster;
  const std::size_t had = cluster.vnodes(0, 3);
  REQUIRE(cluster.shift(3, {"", had / 2}).empty());
  REQUIRE(cluster.come_to(3, RingStatus::Shifting));
  CHECK(cluster.vnodes(1, 3) == had);
  CHECK(cluster[1].gossiper->view()->change->is_shift());
  cluster[3].gossiper->consent().hand_over();
  REQUIRE(cluster.come_to(3, RingStatus::Shifted));
  CHECK(cluster.vnodes(1, 3) == had / 2);
  cluster[3].gossiper->consent().step_back();
  REQUIRE(cluster.come_to(3, RingStatus::Shifting));
  CHECK(cluster.vnodes(1, 3) == had);
  SECTION("it goes on") {
    cluster[3].gossiper->consent().hand_over();
    REQUIRE(cluster.come_to(3, RingStatus::Shifted));
    cluster[3].gossiper->consent().end_change();
    REQUIRE(cluster.come_to(3, RingStatus::Normal));
    CHECK(cluster.vnodes(1, 3) == had / 2);
    CHECK(cluster[1].gossiper->view()->change == nullptr);
  }
  SECTION("it is taken back, amid either step") {
    if (GENERATE(false, true)) cluster[3].gossiper->consent().hand_over();
    REQUIRE(cluster[3].gossiper->consent().may_stay());
    cluster[3].gossiper->consent().stay_on_ring();
    REQUIRE(cluster.come_to(3, RingStatus::Normal));
    CHECK(cluster.vnodes(1, 3) == had);
    CHECK(cluster.ring_of(1, 3).way.empty());
  }
}

// Whoever has not heard of it refuses requests that others plan by the new ring.
TEST_CASE("shift: all hear of a step at once (the last exchange was just before)",
          "[membership][cluster]") {
  Five cluster;
  REQUIRE(cluster.shift(3, {"", cluster.vnodes(0, 3) / 2}).empty());
  const auto all_see = [&](RingStatus status) {
    const auto sees = [&](std::size_t at) { return cluster.ring_of(at, 3).status == status; };
    return cluster.world.run_until([&] { return sees(0) && sees(1) && sees(2) && sees(4); }, 50ms);
  };
  REQUIRE(all_see(RingStatus::Shifting));
  cluster[3].gossiper->consent().hand_over();
  CHECK(all_see(RingStatus::Shifted));
  cluster[3].gossiper->consent().step_back();
  CHECK(all_see(RingStatus::Shifting));
}

TEST_CASE("shift: to another rack a member gives all away first", "[membership][cluster]") {
  Five cluster(true);
  REQUIRE(cluster.shift(3, {"r2", 0}).empty());
  REQUIRE(cluster.come_to(3, RingStatus::Shifting));
  cluster[3].gossiper->consent().hand_over();
  REQUIRE(cluster.come_to(3, RingStatus::Shifted));
  CHECK(cluster.vnodes(1, 3) == 0);
  CHECK(cluster[1].gossiper->view()->ring->nodes().size() == 4);
  cluster[3].gossiper->consent().end_change();
  REQUIRE(cluster.come_to(3, RingStatus::Shifting));
  CHECK_FALSE(cluster[3].gossiper->consent().may_stay());
  cluster[3].gossiper->consent().hand_over();
  REQUIRE(cluster.come_to(3, RingStatus::Shifted));
  CHECK(cluster[1].gossiper->view()->ring->nodes().size() == 5);
  cluster[3].gossiper->consent().end_change();
  REQUIRE(cluster.come_to(3, RingStatus::Normal));
  CHECK(cluster.ring_of(0, 3).rack == "r2");
  CHECK(cluster[0].gossiper->view()->find(cluster[3].id)->record.rack == "r2");
  // Whatever it is told when it starts again.
  cluster[3].kill();
  REQUIRE(cluster[3].boot({}).ok());
  REQUIRE(cluster.come_to(3, RingStatus::Normal));
  CHECK(cluster.ring_of(0, 3).rack == "r2");
}

struct Resting : Five {
  // Node 3 has given all its keys away, and waits for all others.
  Resting() : Five(true) {
    REQUIRE(shift(3, {"r2", 0}).empty());
    nodes[3]->gossiper->consent().hand_over();
    REQUIRE(come_to(3, RingStatus::Shifted));
    nodes[3]->gossiper->consent().end_change();
    REQUIRE(come_to(3, RingStatus::Shifting));
    REQUIRE(ring::rests(ring_of(0, 3)));
  }
  void lose(std::size_t lost) {
    nodes[lost]->kill();
    REQUIRE(world.run_until([&] { return all_see(*nodes[lost], Liveness::Dead); }, 60s));
  }
  std::string remove(std::size_t by, const std::vector<std::size_t>& lost) {
    std::vector<NodeId> ids;
    ids.reserve(lost.size());
    for (const std::size_t node : lost) ids.push_back(nodes[node]->id);
    std::optional<Status> answer;
    nodes[by]->gossiper->consent().remove_members(ids, true,
                                                  [&](const Status& told) { answer = told; });
    REQUIRE(world.run_until([&] { return answer.has_value(); }, 5s));
    return answer->ok() ? "" : answer->error().message;
  }
  // As nodes 0 and 3 see it.
  bool is_member(std::size_t node) {
    return nodes[0]->gossiper->view()->find(nodes[node]->id) != nullptr ||
           nodes[3]->gossiper->view()->find(nodes[node]->id) != nullptr;
  }
};

TEST_CASE("shift: another node that is lost is removed while one is half-way to its rack",
          "[membership][cluster]") {
  Resting cluster;
  cluster.lose(4);
  REQUIRE(cluster.remove(0, {4}).empty());
  const auto changes = [&](std::size_t node) {
    return cluster.world.run_until(
        [&] {
          const auto first = cluster[0].gossiper->view(), resting = cluster[3].gossiper->view();
          return first->change->node() == cluster[node].id &&
                 resting->change->node() == cluster[node].id;
        },
        10s);
  };
  REQUIRE(changes(4));
  for (const auto status : {RingStatus::Dropped, RingStatus::Removed}) {
    cluster[0].gossiper->consent().go_on_removing(cluster[4].id, status);
  }
  REQUIRE(changes(3));
  CHECK_FALSE(cluster.is_member(4));
  cluster[3].gossiper->consent().hand_over();
  cluster.world.run_for(1s);
  cluster[3].gossiper->consent().end_change();
  REQUIRE(cluster.world.run_until([&] { return !cluster[0].gossiper->view()->change; }, 10s));
  CHECK(cluster.ring_of(0, 3).rack == "r2");
  CHECK(cluster[0].gossiper->view()->ring->nodes().size() == 4);
}

TEST_CASE("shift: one that is lost half-way to its rack owns nothing, and is removed at once",
          "[membership][cluster]") {
  Resting cluster;
  cluster.nodes[3]->kill();
  REQUIRE(
      cluster.world.run_until([&] { return cluster.all_see(cluster[3], Liveness::Dead); }, 60s));
  REQUIRE(cluster.remove(0, {3}).empty());
  CHECK(cluster.world.run_until(
      [&] { return cluster[1].gossiper->view()->find(cluster[3].id) == nullptr; }, 5s));
  CHECK(cluster[0].gossiper->view()->change == nullptr);
}

TEST_CASE("shift: while a node has no keys, the last ones that have some are not removed",
          "[membership][cluster]") {
  Resting cluster;
  for (const std::size_t lost : {0U, 1U, 2U, 4U}) cluster.lose(lost);
  CHECK(cluster.remove(3, {0, 1, 2, 4}).find("no other node has keys") == 0);
}

TEST_CASE("shift: says why it cannot begin", "[membership][cluster]") {
  Five cluster;
  CHECK(cluster.shift(3, {"", cluster.vnodes(0, 3)}) == "it has that already");
  CHECK(cluster.shift(3, {"r1", 0}).find("racks do not count in this cluster") == 0);
  REQUIRE(cluster.shift(2, {"", 8}).empty());
  REQUIRE(cluster.come_to(2, RingStatus::Shifting));
  CHECK(cluster.shift(3, {"", 8}) ==
        "the node at 127.0.0.3:7401 changes its weight or rack at the moment: only one node can at "
        "a time");
}

TEST_CASE("shift: after a crash it goes on, and never back once the step was over",
          "[membership][cluster]") {
  Five cluster;
  REQUIRE(cluster.shift(3, {"", 8}).empty());
  cluster[3].gossiper->consent().hand_over();
  REQUIRE(cluster.come_to(3, RingStatus::Shifted));
  const bool is_over = GENERATE(false, true);
  if (is_over) {
    for (const std::size_t i : {0U, 1U, 2U, 4U}) {
      cluster.world.cut(cluster[i].address, cluster[3].address);
    }
    cluster[3].gossiper->consent().end_change();
  }
  cluster.world.run_for(is_over ? 3ms : 50ms);  // until that alone is on disk
  cluster[3].kill();
  cluster.world.heal_all();
  REQUIRE(cluster[3].boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return cluster[3].up(); }, 30s));
  CHECK(cluster[3].gossiper->ring_status() == RingStatus::Shifted);
  CHECK(cluster[3].gossiper->consent().may_step_back() == !is_over);
  cluster[3].gossiper->consent().end_change();
  CHECK(cluster.come_to(3, RingStatus::Normal));
  CHECK(cluster.vnodes(0, 3) == 8);
}

// Its disk says where it stood then, and the others have counted on where it stands since.
TEST_CASE("shift: a member that is restored from an earlier backup stands where it stood last",
          "[membership][cluster]") {
  Five cluster;
  cluster.world.run_for(11s);
  const auto backup = cluster[3].keeper.kept;
  const auto restart = [&](std::size_t i) {
    cluster[i].kill();
    REQUIRE(cluster[i].boot({}).ok());
    REQUIRE(cluster.come_to(3, RingStatus::Normal));
  };
  for (int i = 0; i < 3; ++i) restart(3);  // in boots that the backup does not know
  cluster.world.run_for(3s);
  REQUIRE(cluster.shift(3, {"", 8}).empty());
  cluster[3].gossiper->consent().hand_over();
  REQUIRE(cluster.come_to(3, RingStatus::Shifted));
  cluster[3].gossiper->consent().end_change();
  REQUIRE(cluster.come_to(3, RingStatus::Normal));
  TestNode& restored = cluster[3];
  restored.kill();
  restored.keeper.kept = backup;
  restored.generation = 1;
  REQUIRE(restored.boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return !restored.refused.empty(); }, 90s));
  restored.becomes = restored.id;
  restored.begin_again({});
  std::size_t most = 0;
  REQUIRE(cluster.world.run_until(
      [&] {
        for (const std::size_t i : {0U, 1U, 2U, 4U}) most = std::max(most, cluster.vnodes(i, 3));
        return restored.up() && cluster.vnodes(3, 3) == 8 && restored.gossiper->views_agree();
      },
      60s));
  CHECK(most == 8);  // nobody fell back, not for a moment
}

}  // namespace
}  // namespace parley::membership
