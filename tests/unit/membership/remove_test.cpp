// A member that is lost is removed by the others, in a cluster without a layout.
#include "membership/consent/steps.h"
#include "tests/catch.h"
#include "tests/unit/membership/test_cluster.h"

namespace parley::membership {
namespace {

using ring::RingStatus;

struct Five : TestCluster {
  Five() : TestCluster(5, Protocol::Consent) {
    boot_all(2);
    REQUIRE(world.run_until([this] { return whole(); }, 5s));
    for (auto& node : nodes) node->holds_data = true;
  }
  bool is_dead(std::size_t at, std::size_t node) {
    return nodes[at]->sees(*nodes[node]) == Liveness::Dead;
  }
  // All that run, but for `away`, take it for dead.
  void lose(std::size_t lost) {
    nodes[lost]->kill();
    REQUIRE(world.run_until([&] { return all_see(*nodes[lost], Liveness::Dead); }, 60s));
  }
  void cut_off(std::size_t lost) {
    for (std::size_t i = 0; i < 5; ++i) {
      if (i != lost) world.cut(nodes[i]->address, nodes[lost]->address);
    }
    const auto all = [&] {
      for (std::size_t i = 0; i < 5; ++i) {
        if (i != lost && !is_dead(i, lost)) return false;
      }
      return true;
    };
    REQUIRE(world.run_until(all, 60s));
  }
  // Empty: it has begun.
  std::string remove(std::size_t by, std::size_t lost) {
    std::optional<Status> answer;
    nodes[by]->gossiper->consent().remove_members({nodes[lost]->id}, false,
                                                  [&](const Status& status) { answer = status; });
    REQUIRE(world.run_until([&] { return answer.has_value(); }, 5s));
    return answer->ok() ? "" : answer->error().message;
  }
  std::optional<RingStatus> status(std::size_t at, std::size_t node) {
    const Member* member = nodes[at]->gossiper->view()->find(nodes[node]->id);
    return member == nullptr ? std::nullopt : std::optional(member->record.ring.status);
  }
  // As nodes 0 to `count` - 1 see it; nullopt: it is no member.
  bool come_to(std::size_t node, std::optional<RingStatus> wanted, std::size_t count = 4) {
    return world.run_until(
        [&] {
          for (std::size_t i = 0; i < count; ++i) {
            if (status(i, node) != wanted) return false;
          }
          return true;
        },
        20s);
  }
  std::size_t owners(std::size_t at) const {
    return nodes[at]->gossiper->view()->ring->nodes().size();
  }
};

TEST_CASE("remove: the others write what the lost node would", "[membership][cluster]") {
  Five cluster;
  cluster.lose(4);
  REQUIRE(cluster.remove(0, 4).empty());
  REQUIRE(cluster.come_to(4, RingStatus::Removing));
  CHECK(cluster.owners(1) == 5);
  CHECK(cluster[1].gossiper->view()->others_serve());
  // Any member may go on, and two at once do no harm.
  cluster[1].gossiper->consent().go_on_removing(cluster[4].id, RingStatus::Dropped);
  cluster[2].gossiper->consent().go_on_removing(cluster[4].id, RingStatus::Dropped);
  REQUIRE(cluster.come_to(4, RingStatus::Dropped));
  REQUIRE(cluster.world.run_until([&] { return cluster[0].gossiper->views_agree(); }, 5s));
  CHECK(cluster.owners(0) == 4);
  // There is no way back from here.
  cluster[3].gossiper->consent().go_on_removing(cluster[4].id, RingStatus::Normal);
  CHECK(cluster.status(3, 4) == RingStatus::Dropped);
  cluster[3].gossiper->consent().go_on_removing(cluster[4].id, RingStatus::Removed);
  CHECK(cluster.come_to(4, std::nullopt));
  CHECK(cluster[0].gossiper->view()->change == nullptr);
}

TEST_CASE("remove: the others hear of the end from one that remembers an earlier life",
          "[membership][cluster]") {
  Five cluster;
  cluster.world.run_for(1s);
  for (const std::size_t node : {0U, 4U}) {
    cluster[node].kill();
    REQUIRE(cluster[node].boot({}).ok());
    REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 30s));
  }
  cluster.lose(4);
  REQUIRE(cluster.remove(0, 4).empty());
  cluster[0].gossiper->consent().go_on_removing(cluster[4].id, RingStatus::Dropped);
  REQUIRE(cluster.come_to(4, RingStatus::Dropped));
  for (std::size_t i = 1; i < 4; ++i) cluster.world.cut(cluster[0].address, cluster[i].address);
  cluster[0].gossiper->consent().go_on_removing(cluster[4].id, RingStatus::Removed);
  cluster.world.run_for(100ms);
  cluster.world.heal_all();
  CHECK(cluster.come_to(4, std::nullopt));
}

TEST_CASE("remove: says why it cannot begin", "[membership][cluster]") {
  Five cluster;
  CHECK(cluster.remove(0, 4).find("127.0.0.5 is up: to let it leave, parley decommission") == 0);
  SECTION("another one is down") {
    cluster.lose(3);
    cluster.lose(4);
    CHECK(cluster.remove(0, 4) ==
          "all other nodes have to serve, and these do not: 127.0.0.4. Start them, or repair the "
          "link. Only if they are stopped for good too, name them as well");
  }
  SECTION("another one leaves") {
    cluster.lose(4);
    REQUIRE(cluster.remove(0, 4).empty());
    REQUIRE(cluster.come_to(4, RingStatus::Removing));
    std::optional<Status> answer;
    cluster[3].gossiper->consent().leave_ring([&](const Status& status) { answer = status; });
    REQUIRE(cluster.world.run_until([&] { return answer.has_value(); }, 5s));
    REQUIRE_FALSE(answer->ok());
    CHECK(answer->error().message ==
          "the node at 127.0.0.5:7401 leaves at the moment: only one node can at a time");
    CHECK(cluster.remove(3, 4).empty());  // a second operator finds it begun
  }
  SECTION("another member reaches it") {
    for (std::size_t i = 0; i < 3; ++i) {
      cluster.world.cut(cluster[i].address, cluster[4].address);
    }
    cluster.world.run_for(30s);
    CHECK_FALSE(cluster.remove(0, 4).empty());
    CHECK(cluster.status(0, 4) == RingStatus::Normal);
  }
}

// A machine that is cut off lets nobody know that it does not answer.
TEST_CASE("remove: begins while another node waits to join", "[membership][cluster]") {
  Five cluster;
  cluster.cut_off(4);
  TestNode next(cluster.world, 6, 1, cluster.protocol);
  cluster.world.cut(next.address, cluster[4].address);
  REQUIRE(next.boot(cluster.seeds(2)).ok());
  REQUIRE(cluster.world.run_until([&] { return !next.becomes.is_nil(); }, 5s));
  next.begin_again(cluster.seeds(2));
  cluster.world.run_for(2s);
  CHECK(next.gossiper->waiting_for() ==
        "the node at 127.0.0.5:7401, which is down, cut off or about to change (only if it is "
        "stopped for good: parley remove 127.0.0.5)");
  for (int moment = 0; moment < 5; ++moment) {
    INFO("moment " << moment);
    cluster.world.run_for(230ms);
    CHECK(cluster.remove(0, 4).empty());
    cluster[0].gossiper->consent().go_on_removing(cluster[4].id, RingStatus::Normal);
    REQUIRE(cluster.come_to(4, RingStatus::Normal));
  }
  // It joins once nobody is missing.
  REQUIRE(cluster.remove(0, 4).empty());
  REQUIRE(cluster.come_to(4, RingStatus::Removing));
  for (const auto status : {RingStatus::Dropped, RingStatus::Removed}) {
    cluster[0].gossiper->consent().go_on_removing(cluster[4].id, status);
  }
  CHECK(cluster.world.run_until([&] { return next.up(); }, 10s));
  next.kill();
}

TEST_CASE("remove: several that are lost go one after the other", "[membership][cluster]") {
  Five cluster;
  const std::vector<NodeId> lost = {cluster[3].id, cluster[4].id};
  cluster.lose(3);
  cluster.lose(4);
  std::optional<Status> answer;
  cluster[0].gossiper->consent().remove_members(lost, false,
                                                [&](const Status& status) { answer = status; });
  REQUIRE(cluster.world.run_until([&] { return answer.has_value(); }, 5s));
  INFO((answer->ok() ? "" : answer->error().message));
  REQUIRE(answer->ok());
  for (const std::size_t node : {3U, 4U}) REQUIRE(cluster.come_to(node, RingStatus::Removing, 3));
  for (std::size_t left = 2; left > 0; --left) {
    const auto view = cluster[1].gossiper->view();
    REQUIRE(view->change != nullptr);
    CHECK(view->others_serve());
    const NodeId next = view->change->node();
    const std::size_t node = next == cluster[3].id ? 3 : 4;
    for (const auto status : {RingStatus::Dropped, RingStatus::Removed}) {
      cluster[1].gossiper->consent().go_on_removing(next, status);
      const bool is_out = status == RingStatus::Removed;
      REQUIRE(cluster.come_to(node, is_out ? std::nullopt : std::optional(status), 3));
    }
  }
  CHECK(cluster[2].gossiper->view()->change == nullptr);
  CHECK(cluster.owners(2) == 3);
}

TEST_CASE("remove: of more than half only who vouches for it", "[membership][cluster]") {
  Five cluster;
  std::vector<NodeId> lost;
  for (const std::size_t node : {2U, 3U, 4U}) {
    cluster.lose(node);
    lost.push_back(cluster[node].id);
  }
  for (const bool vouched : {false, true}) {
    std::optional<Status> answer;
    cluster[0].gossiper->consent().remove_members(lost, vouched,
                                                  [&](const Status& status) { answer = status; });
    REQUIRE(cluster.world.run_until([&] { return answer.has_value(); }, 5s));
    CHECK(answer->ok() == vouched);
    if (!vouched) CHECK(answer->error().message.find("are no majority") != std::string::npos);
  }
  CHECK(cluster.come_to(2, RingStatus::Removing, 2));
}

TEST_CASE("remove: two operators at the same moment", "[membership][cluster]") {
  Five cluster;
  cluster.lose(4);
  std::vector<Status> answers;
  for (const std::size_t by : {0U, 3U}) {
    cluster[by].gossiper->consent().remove_members(
        {cluster[4].id}, false, [&](const Status& status) { answers.push_back(status); });
  }
  REQUIRE(cluster.world.run_until([&] { return answers.size() == 2; }, 5s));
  CHECK((answers[0].ok() || answers[1].ok()));
  CHECK(cluster.come_to(4, RingStatus::Removing));
}

TEST_CASE("remove: of two nodes neither removes the other one", "[membership][cluster]") {
  TestCluster cluster(2, Protocol::Consent);
  cluster.boot_all(1);
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
  cluster[1].kill();
  REQUIRE(
      cluster.world.run_until([&] { return cluster[0].sees(cluster[1]) == Liveness::Dead; }, 60s));
  std::string why;
  const auto remove = [&](bool vouched) {
    cluster[0].gossiper->consent().remove_members(
        {cluster[1].id}, vouched,
        [&](const Status& status) { why = status.ok() ? "" : status.error().message; });
  };
  remove(false);
  CHECK(why.find("replace it (parleyd --replace 127.0.0.2)") != std::string::npos);
  // Unless its operator knows.
  remove(true);
  CHECK(why.empty());
  CHECK(cluster[0].gossiper->view()->change != nullptr);
}

TEST_CASE("remove: a node that comes back early stays, and is refused later",
          "[membership][cluster]") {
  const bool was_cut_off = GENERATE(true, false);
  const bool is_early = GENERATE(true, false);
  INFO(was_cut_off << is_early);
  Five cluster;
  was_cut_off ? cluster.cut_off(4) : cluster.lose(4);
  REQUIRE(cluster.remove(0, 4).empty());
  REQUIRE(cluster.come_to(4, RingStatus::Removing));
  if (!is_early) {
    cluster[0].gossiper->consent().go_on_removing(cluster[4].id, RingStatus::Dropped);
    REQUIRE(cluster.come_to(4, RingStatus::Dropped));
  }
  cluster.world.heal_all();
  if (!was_cut_off) REQUIRE(cluster[4].boot(cluster.seeds(2)).ok());
  if (is_early) {
    CHECK(cluster.come_to(4, RingStatus::Normal, 5));
    CHECK(cluster.world.run_until([&] { return cluster.whole(); }, 20s));
    return;
  }
  REQUIRE(cluster.world.run_until([&] { return !cluster[4].refused.empty(); }, 30s));
  CHECK(cluster[4].refused.find("was removed from its cluster") != std::string::npos);
  CHECK(cluster.status(0, 4) == RingStatus::Dropped);
}

TEST_CASE("remove: an empty node takes the lost one's place while that is possible",
          "[membership][cluster]") {
  Five cluster;
  cluster.lose(4);
  REQUIRE(cluster.remove(0, 4).empty());
  REQUIRE(cluster.come_to(4, RingStatus::Removing));
  TestNode next(cluster.world, 6, 1, cluster.protocol);
  next.replaces = cluster[4].address;
  SECTION("it is only being removed") {
    REQUIRE(next.boot(cluster.seeds(2)).ok());
    REQUIRE(cluster.world.run_until([&] { return !next.becomes.is_nil(); }, 10s));
    CHECK(next.becomes == cluster[4].id);
    next.begin_again(cluster.seeds(2));
    CHECK(cluster.come_to(4, RingStatus::Normal));
  }
  SECTION("it is out") {
    cluster[0].gossiper->consent().go_on_removing(cluster[4].id, RingStatus::Dropped);
    REQUIRE(cluster.come_to(4, RingStatus::Dropped));
    REQUIRE(next.boot(cluster.seeds(2)).ok());
    REQUIRE(cluster.world.run_until([&] { return !next.refused.empty(); }, 10s));
    CHECK(next.refused.find("no member is '127.0.0.5'") != std::string::npos);
  }
  next.kill();
}

}  // namespace
}  // namespace parley::membership
