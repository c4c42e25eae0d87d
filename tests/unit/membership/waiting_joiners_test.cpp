// Whom a member names that wait to join.
#include "membership/topology/waiting_joiners.h"

#include "tests/catch.h"
#include "tests/unit/membership/test_cluster.h"

namespace parley::membership {
namespace {

JoinAsk ask_from(const std::string& at, const std::string& waits_for, std::uint8_t id = 1) {
  JoinAsk ask;
  ask.node.octets[0] = id;
  ask.at = at;
  ask.waits_for = waits_for;
  return ask;
}

TEST_CASE("waiting joiners: each is told as it last asked, until it asks no more", "[membership]") {
  WaitingJoiners joiners(200ms);
  const Instant now{1s};
  joiners.heard(now, ask_from("127.0.0.8:7401", "the second"));
  joiners.heard(now, ask_from("127.0.0.7:7401", "the first", 2));
  joiners.heard(now + 1s, ask_from("127.0.0.7:7401", "another", 3));  // it began anew
  joiners.heard(now + 1s, ask_from("127.0.0.8:7401", ""));            // the same
  const auto list = joiners.list(now + 1s);
  REQUIRE(list.size() == 2);
  CHECK(list[0].at.address == "127.0.0.7");
  CHECK(list[0].node.octets[0] == 3);
  CHECK(list[0].waits_for == "another");
  CHECK(list[1].waits_for == "the second");
  CHECK(joiners.list(now + 4s).size() == 1);
  CHECK(joiners.list(now + 5s).empty());
}

TEST_CASE("waiting joiners: what no joiner says is not shown to people", "[membership]") {
  WaitingJoiners joiners(200ms);
  const Instant now{1s};
  joiners.heard(now, ask_from("127.0.0.7:7401", "a \x1b[2J screen"));
  joiners.heard(now, ask_from("somewhere", "a member"));
  joiners.heard(now, ask_from("", "a member"));
  CHECK(joiners.list(now).empty());
  joiners.heard(now, ask_from("127.0.0.7:7401", std::string(10'000, 'x')));
  CHECK(joiners.list(now).at(0).waits_for.size() == 512);
}

TEST_CASE("waiting joiners: their number is bounded, and those that are gone make room",
          "[membership]") {
  WaitingJoiners joiners(200ms);
  const Instant now{1s};
  for (int port = 1; port <= 1000; ++port) {
    joiners.heard(now, ask_from("127.0.0.7:" + std::to_string(port), "its turn"));
  }
  CHECK(joiners.list(now).size() == 256);
  joiners.heard(now + 10s, ask_from("127.0.0.8:7401", "its turn"));
  CHECK(joiners.list(now + 10s).size() == 1);
}

TEST_CASE("join: waits while a member of the ring is down, and says for whom",
          "[membership][cluster]") {
  TestCluster cluster(3);
  REQUIRE(cluster[0].boot(cluster.seeds(1)).ok());
  REQUIRE(cluster[1].boot(cluster.seeds(1)).ok());
  const auto has_joined = [&] {
    return cluster[1].up() && cluster[1].gossiper->ring_status() == ring::RingStatus::Normal;
  };
  REQUIRE(cluster.world.run_until(has_joined, 3s));
  cluster[1].kill();
  REQUIRE(cluster[2].boot(cluster.seeds(1)).ok());
  cluster.world.run_for(10s);
  CHECK_FALSE(cluster[2].up());
  const std::string why = cluster[2].gossiper->waiting_for();
  // It waits because one of two is no majority.
  CHECK(why.find("down or cut off: 127.0.0.2") != std::string::npos);
  const WaitingJoiner third{cluster[2].id, cluster[2].reached_at(), why};
  CHECK(cluster[0].gossiper->waiting_joiners() == std::vector{third});
  REQUIRE(cluster[1].boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
  CHECK(cluster[0].gossiper->waiting_joiners().empty());
}

}  // namespace
}  // namespace parley::membership
