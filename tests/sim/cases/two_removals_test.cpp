// Two nodes are lost at once, and are removed one by one: what the operator is told, and has
// ordered.
#include "tests/sim/cases/ask_admin.h"

namespace parley::sim {
namespace {

using client::RingWord;

// D and E are the first two owners of `key`.
struct TwoLost {
  explicit TwoLost(std::uint32_t factor, std::string_view down = "DE") : cluster("ABCDE", factor) {
    REQUIRE(cluster.door('A').apply(key, {{"INCR"}}).outcome == client::Outcome::Ok);
    cluster.kill(down);
    cluster.pass(5s);
  }
  Result<client::RingPlan> order(RingWord word, std::string_view names,
                                 const std::string& ring = "") {
    client::RingOrder sent;
    sent.word = word;
    sent.ring = ring;
    for (const char name : names) sent.nodes.push_back(DirectedCluster::address(name));
    return ask_admin(cluster, cluster.door('A').core(),
                     client::admin_ask(
                         &client::AdminClient::changeRingRequest,
                         [sent](auto& out) { client::write_struct(sent, out.initOrder()); },
                         [](auto in) { return client::read_struct(in.getPlan()); }));
  }
  bool is_removed(char name) { return cluster.status('A', name) != ring::RingStatus::Normal; }

  DirectedCluster cluster;
  const std::string key = cluster.key_of("DE");
};

TEST_CASE("two removals: the second does not take the last copy of a key") {
  TwoLost test(2);
  const auto plan = test.order(RingWord::TellRemoval, "E");
  REQUIRE(plan->lost_all == 0);
  REQUIRE(test.order(RingWord::Remove, "D")->lost_all == 0);
  const auto second = test.order(RingWord::Remove, "E", plan->ring);
  test.cluster.pass(5s);
  const auto later = test.order(RingWord::TellRemoval, "E");
  test.cluster.start("E");
  REQUIRE(test.cluster.settles("ABC"));
  CHECK(test.cluster.read('A', test.key, "quorum") == "1");
  REQUIRE_FALSE(second.ok());
  CHECK(second.error().message.ends_with("parley remove 127.0.0.5 127.0.0.4"));
  CHECK(later->obstacle == second.error().message);
}

TEST_CASE("two removals: an order that names both gives the key up, and says so") {
  TwoLost test(2);
  REQUIRE(test.order(RingWord::Remove, "D").ok());
  CHECK(test.order(RingWord::TellRemoval, "DE")->obstacle.empty());
  CHECK(test.order(RingWord::Remove, "DE")->lost_all > 0);
  REQUIRE(test.cluster.settles("ABC"));
  CHECK(test.cluster.read('A', test.key, "quorum") == "nothing");
}

TEST_CASE("two removals: the second tells of the lost majority (a copy of each key is left)") {
  TwoLost test(3);
  CHECK(test.order(RingWord::Remove, "D")->lost_most == 0);
  CHECK(test.order(RingWord::Remove, "E")->lost_most > 0);
  CHECK(test.cluster.settles("ABC"));
}

TEST_CASE("two removals: the second tells of the lost majority (the first hands over)") {
  TwoLost test(3, "D");
  DirectedCluster& cluster = test.cluster;
  cluster.hold_hand_over();
  REQUIRE(test.order(RingWord::Remove, "D").ok());
  REQUIRE(cluster.comes_true([&] { return cluster.hands_over("ABCE"); }));
  cluster.is_lost = [](const auto& request) { return request.verb == runtime::Verb::LayoutVote; };
  cluster.kill("E");
  cluster.pass(5s);
  REQUIRE(cluster.status('A', 'D') == ring::RingStatus::Dropped);
  const auto plan = test.order(RingWord::TellRemoval, "E");
  CHECK(plan->obstacle.empty());
  CHECK(plan->lost_most > 0);
}

TEST_CASE("two removals: only one begins (at two nodes at once, so neither plan has the loss)") {
  TwoLost test(GENERATE(2U, 3U));
  test.cluster['A'].remove(DirectedCluster::address('D'), false);
  test.cluster['B'].remove(DirectedCluster::address('E'), false);
  test.cluster.pass(10s);
  CHECK(test.is_removed('D') != test.is_removed('E'));
}

TEST_CASE("two removals: the last copy counts in the trash too") {
  TwoLost test(3);
  const auto drop = [now = test.cluster['A'].wall()](auto& layout) {
    const Status made = create_keyspace(layout, "old", Random(1).id<KeyspaceId>(), {2});
    return made ? drop_keyspace(layout, "old", now) : made;
  };
  REQUIRE(test.cluster.propose('A', drop).ok());
  const auto plan = test.order(RingWord::TellRemoval, "DE");
  CHECK(plan->keyspaces.back().name == "old (in the trash)");
  CHECK(plan->keyspaces.back().lost_all > 0);
  REQUIRE(test.order(RingWord::Remove, "D").ok());
  CHECK_FALSE(test.order(RingWord::Remove, "E").ok());
}

}  // namespace
}  // namespace parley::sim
