// Whose place an empty node takes: the table of replacement.h, and whole members that follow it.
#include "membership/topology/replacement.h"

#include <set>

#include "tests/catch.h"
#include "tests/unit/membership/test_cluster.h"

namespace parley::membership {
namespace {

using Verdict = PlaceVerdict;

NodeId id(std::uint8_t n) {
  NodeId out;
  out.octets[0] = n;
  return out;
}
Endpoint at(std::uint8_t n) { return {"127.0.0." + std::to_string(n), 7401}; }

// Members 1 to 5; the one at 4 has joined and not yet taken its slots, 5 was at the address of 3.
struct Table {
  Table() {
    for (std::uint8_t n = 1; n <= 5; ++n) {
      NodeRecord record;
      record.ring.node = record.node = id(n);
      record.address = at(n == 5 ? 3 : n).address;
      record.peer_port = 7401;
      record.ring.status = n == 4 ? ring::RingStatus::Joining : ring::RingStatus::Normal;
      members[record.node] = record;
    }
  }
  Result<PlaceFound> ask(const Endpoint& from, const std::string& replaces) const {
    return find_place(members, from, replaces,
                      [this](const NodeId& node) { return down.count(node) == 0; });
  }
  std::map<NodeId, NodeRecord> members;
  std::set<NodeId> down;
};

TEST_CASE("place: of whoever was at the address, or whom the operator names", "[membership]") {
  Table table;
  struct Row {
    Endpoint from;
    std::string replaces;
    Verdict verdict;
    std::uint8_t member;
  };
  const std::vector<Row> rows = {
      {at(9), "", Verdict::None, 0},                // nobody was there
      {at(4), "", Verdict::None, 0},                // nor on the ring
      {{"127.0.0.2", 7501}, "", Verdict::None, 0},  // another process of that machine
      {at(1), "", Verdict::IsUp, 1},                //
      {at(2), "", Verdict::Free, 2},                //
      {at(3), "", Verdict::Free, 3},                // 5 is up, and was there too
      {at(9), "127.0.0.2", Verdict::Free, 2},       //
      {at(9), "127.0.0.2:7401", Verdict::Free, 2},  //
      {at(9), to_text(id(2)), Verdict::Free, 2},    //
      {at(9), "127.0.0.1", Verdict::IsUp, 1},       //
      {at(2), "127.0.0.3", Verdict::Free, 3},       // what is said goes before the address
      {at(2), "127.0.0.8", Verdict::Free, 2},       // that one was replaced before
  };
  for (const Row& row : rows) {
    INFO(to_text(row.from) << " '" << row.replaces << "'");
    table.down = row.member > 1 ? std::set<NodeId>{id(row.member)} : std::set<NodeId>{};
    const auto found = table.ask(row.from, row.replaces);
    REQUIRE(found.ok());
    CHECK(found->verdict == row.verdict);
    if (row.member == 0) continue;
    REQUIRE(found->member != nullptr);
    CHECK(found->member->node == id(row.member));
  }
}

TEST_CASE("place: an address of two members that are down means neither", "[membership]") {
  Table table;
  table.down = {id(3), id(5)};
  const auto found = table.ask(at(9), "127.0.0.3");
  REQUIRE_FALSE(found.ok());
  for (const NodeId& node : table.down)
    CHECK(found.error().message.find(to_text(node)) != std::string::npos);
  const auto never = [](const auto&...) { return false; };
  CHECK(find_place(table.members, at(3), "", never, never)->verdict == Verdict::Another);
  CHECK(table.ask(at(9), to_text(id(3)))->member->node == id(3));
  table.members.at(id(5)).peer_port = 7501;
  CHECK(table.ask(at(3), "127.0.0.3")->member->node == id(3));
}

TEST_CASE("place: a name that no member has is refused, with those that are down", "[membership]") {
  Table table;
  const auto reason = [&table](const std::string& name) {
    const auto found = table.ask(at(9), name);
    return found.ok() ? "" : found.error().message;
  };
  CHECK(reason("127.0.0.8") == "no member is '127.0.0.8' (no member is down)");
  table.down = {id(1), id(2)};
  CHECK(reason("127.0.0.2:7999") ==
        "no member is '127.0.0.2:7999' (down: 127.0.0.1:7401, 127.0.0.2:7401)");
  CHECK_FALSE(reason("db-3").empty());
  CHECK_FALSE(reason(to_text(id(4))).empty());
}

TEST_CASE("place: of two lost disks none is replaced that is not named", "[membership]") {
  Table table;
  table.down = {id(2)};
  table.members[id(1)].serves = false;
  const auto found = table.ask(at(2), "");
  REQUIRE(found.ok());
  CHECK(found->verdict == Verdict::Another);
  CHECK(found->member->node == id(1));
  CHECK(table.ask(at(2), "127.0.0.2")->verdict == Verdict::Free);
  table.members[id(1)].serves = true;
  CHECK(table.ask(at(2), "")->verdict == Verdict::Free);
  // Both at once: neither rebuilds itself yet.
  table.down = {id(1), id(2)};
  CHECK(table.ask(at(1), "")->verdict == Verdict::Another);
  CHECK(table.ask(at(2), "")->verdict == Verdict::Another);
  CHECK(table.ask(at(2), "127.0.0.2")->verdict == Verdict::Free);
  table.down = {id(2)};
  table.members[id(1)].serves = false;
  // Who joins for the first time has lost nothing, and may wait for this very member.
  table.members[id(1)].ring.status = ring::RingStatus::Entering;
  CHECK(table.ask(at(2), "")->verdict == Verdict::Free);
  table.members[id(1)].ring.status = ring::RingStatus::Normal;
  // Its own rebuild, which its disk's loss has ended, is none to wait for.
  table.members[id(1)].serves = true;
  table.members[id(2)].serves = false;
  CHECK(table.ask(at(2), "")->verdict == Verdict::Free);
}

TEST_CASE("place: how a member may be named", "[membership]") {
  for (const char* name : {"127.0.0.3", "127.0.0.3:7401", "::1", "[::1]:7401", "localhost", "db-3",
                           "db2.example.com", "3c29be83-5fee-b8e5-7117-6690337a4f00"}) {
    INFO(name);
    CHECK(check_member_name(name).ok());
  }
  // A name is that of a member, and is not resolved, so it has no port.
  for (const char* name : {"", "db-3:7401", "http://db-3", "127.0.0.3:port", "1.2.3", "a b"}) {
    INFO(name);
    CHECK_FALSE(check_member_name(name).ok());
  }
}

TEST_CASE("place: a wiped node becomes the member that it was, once all others are up",
          "[membership][cluster]") {
  TestCluster cluster(4);
  cluster.boot_all(2);
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
  for (auto& node : cluster.nodes) node->holds_data = true;
  cluster[3].kill();
  cluster[2].kill();
  const NodeId member = cluster[2].id;
  const std::uint64_t ring = cluster[0].gossiper->view()->ring->digest();
  cluster[2].keeper.kept.reset();
  cluster[2].keeper.count = 0;
  cluster[2].id.octets[7] = 99;
  cluster[2].generation = 0;
  cluster[2].holds_data = false;
  REQUIRE(cluster[2].boot(cluster.seeds(2)).ok());
  cluster.world.run_for(20s);
  CHECK(cluster[2].refused.empty());
  CHECK(cluster[2].gossiper->waiting_for().find("127.0.0.4:7401 to be up again") !=
        std::string::npos);
  REQUIRE(cluster[3].boot(cluster.seeds(2)).ok());
  REQUIRE(cluster.world.run_until([&] { return !cluster[2].refused.empty(); }, 20s));
  REQUIRE(cluster[2].becomes == member);
  CHECK(cluster[2].later == 1);
  cluster[2].begin_again(cluster.seeds(2));
  REQUIRE(cluster.world.run_until([&] { return cluster[2].up() && cluster[0].sees_up(cluster[2]); },
                                  10s));
  CHECK(cluster[0].gossiper->view()->members.size() == 4);
  CHECK(cluster[2].gossiper->view()->ring->digest() == ring);
  const auto rebuilds = [&] { return !cluster[0].gossiper->view()->find(member)->record.serves; };
  CHECK(cluster.world.run_until(rebuilds, 5s));
}

TEST_CASE("place: a member that is named is replaced from another address, and is told so",
          "[membership][cluster]") {
  TestCluster cluster(4);
  for (std::size_t i = 0; i < 3; ++i) REQUIRE(cluster[i].boot(cluster.seeds(2)).ok());
  REQUIRE(cluster.world.run_until(
      [&] {
        return cluster[0].members() == 3 && cluster[1].members() == 3 && cluster[2].members() == 3;
      },
      5s));
  for (std::size_t i = 0; i < 3; ++i) cluster[i].holds_data = true;
  const NodeId member = cluster[2].id;
  cluster[3].replaces = cluster[2].address;
  REQUIRE(cluster[3].boot(cluster.seeds(2)).ok());
  cluster.world.run_for(10s);
  CHECK(cluster[3].refused.empty());
  CHECK(cluster[3].gossiper->waiting_for() ==
        "the member at 127.0.0.3:7401 to be down, as this node is to replace it");
  cluster[2].kill();
  REQUIRE(cluster.world.run_until([&] { return !cluster[3].refused.empty(); }, 20s));
  cluster[3].begin_again(cluster.seeds(2));
  REQUIRE(cluster.world.run_until([&] { return cluster[3].up() && cluster[0].sees_up(cluster[3]); },
                                  10s));
  const auto is_there = [&] {
    return cluster[0].gossiper->view()->find(member)->record.address == cluster[3].address;
  };
  CHECK(cluster.world.run_until(is_there, 5s));
  CHECK(cluster[0].gossiper->view()->members.size() == 3);
  // The old machine comes back.
  REQUIRE(cluster[2].boot(cluster.seeds(2)).ok());
  REQUIRE(cluster.world.run_until([&] { return !cluster[2].refused.empty(); }, 20s));
  CHECK(cluster[2].refused.find("127.0.0.4:7401") != std::string::npos);
  CHECK(cluster[3].up());
}

TEST_CASE("place: of a member that was stopped a moment ago is not taken at its address",
          "[membership][cluster]") {
  TestCluster cluster(3);
  cluster.boot_all(2);
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
  for (std::size_t i = 0; i < 3; ++i) cluster[i].holds_data = true;
  bool left = false;
  cluster[2].gossiper->leave(1s, [&left] { left = true; });
  REQUIRE(cluster.world.run_until([&] { return left; }, 2s));
  cluster[2].kill();
  TestNode next(cluster.world, 3, 5);
  next.id.octets[7] = 99;
  REQUIRE(next.boot(cluster.seeds(2)).ok());
  cluster.world.run_for(50s);
  CHECK(next.refused.empty());
  for (const char* words :
       {"127.0.0.3:7401 to count as lost", "takeover_timeout", "--replace 127.0.0.3:7401"})
    CHECK(next.gossiper->waiting_for().find(words) != std::string::npos);
  REQUIRE(cluster.world.run_until([&] { return !next.refused.empty(); }, 20s));
  CHECK(next.becomes == cluster[2].id);
}

TEST_CASE("place: a node with a cluster of its own leaves that one behind",
          "[membership][cluster]") {
  TestCluster cluster(3);
  cluster.boot_all(1);
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
  for (auto& node : cluster.nodes) node->holds_data = true;
  const NodeId member = cluster[2].id;
  cluster[2].kill();
  // Its disk is lost, and nobody tells it of the others.
  cluster[2].keeper.kept.reset();
  cluster[2].id.octets[7] = 99;
  cluster[2].generation = 0;
  cluster[2].holds_data = false;
  REQUIRE(cluster[2].boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return cluster[2].up(); }, 5s));
  cluster[2].kill();
  REQUIRE(cluster[2].boot(cluster.seeds(1)).ok());
  REQUIRE(cluster.world.run_until([&] { return !cluster[2].refused.empty(); }, 20s));
  REQUIRE(cluster[2].becomes == member);
  cluster[2].begin_again(cluster.seeds(1));
  CHECK(cluster.world.run_until([&] { return cluster.whole(); }, 10s));
}

}  // namespace
}  // namespace parley::membership
