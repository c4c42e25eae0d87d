// How the nodes of a machine join together, and take the places of lost ones.
#include <set>

#include "membership/layout/gathering.h"
#include "membership/layout/layout_codec.h"
#include "membership/layout/machines.h"
#include "tests/catch.h"
#include "tests/unit/membership/test_cluster.h"
#include "tests/unit/membership/test_layouts.h"

namespace parley::membership {
namespace {

// Nodes 0 and 1 are machines of their own. Node 2 is the first of a machine with 3 and 4.
struct SharedMachine : TestCluster {
  SharedMachine() : TestCluster(5) {
    first.machine.nodes = 3;
    for (std::uint32_t seat = 2; seat <= 3; ++seat) nodes[seat + 1]->seat = {machine, seat};
    start({0, 1});
  }
  std::vector<Endpoint> seeds_of(const TestNode& node) const {
    return node.seat.number > 1 ? std::vector{first.reached_at()} : seeds(1);
  }
  // Each has the time to join alone before the next one starts.
  void start(std::initializer_list<std::size_t> which) {
    for (const std::size_t i : which) {
      REQUIRE(nodes[i]->boot(seeds_of(*nodes[i])).ok());
      world.run_for(3s);
    }
  }
  void wipe(TestNode& node) {
    node.kill();
    world.run_for(30s);
    node.keeper.kept.reset();
    node.id.octets[1] = 1;
    node.generation = 0;
  }
  bool settles() {
    return world.run_until([this] { return whole(); }, 10s);
  }
  // The numbers of members that node 0 has seen.
  std::set<std::size_t> sizes() const {
    std::set<std::size_t> all;
    for (const ViewPtr& view : nodes[0]->views) all.insert(view->members.size());
    return all;
  }

  TestNode& first = *nodes[2];
  const std::uint64_t machine = ring::machine_begun_by(first.id);
};

bool waits_for_text(const TestNode& node, const std::string& text) {
  UNSCOPED_INFO(node.gossiper->waiting_for());
  return node.gossiper->waiting_for().find(text) != std::string::npos;
}

TEST_CASE("machine join: all nodes of a new machine enter one layout") {
  SharedMachine cluster;
  cluster.start({2, 4});
  const auto waiting = cluster[0].gossiper->waiting_joiners();
  REQUIRE(waiting.size() == 1);
  CHECK(waiting[0].waits_for.find("2 of its 3 have started") != std::string::npos);
  cluster.start({3});
  CHECK(cluster.settles());
  CHECK(cluster.sizes() == std::set<std::size_t>{1, 2, 5});
  CHECK(cluster[0].gossiper->view()->ring->copies(5) == 3);
}

TEST_CASE("machine join: the added nodes of a member enter one layout") {
  SharedMachine cluster;
  cluster.first.machine.nodes = 1;
  cluster.start({2});
  cluster.first.kill();
  cluster.first.machine.nodes = 3;
  cluster.start({2, 3, 4});
  CHECK(cluster.settles());
  CHECK(cluster.sizes() == std::set<std::size_t>{1, 2, 3, 5});
}

TEST_CASE("machine join: a node that does not start holds the others up only until the timeout") {
  SharedMachine cluster;
  cluster.start({2, 3});
  const bool ends_too = GENERATE(false, true);
  if (ends_too) cluster[3].kill();
  cluster.world.run_for(Gathering::kTimeout);
  CHECK(cluster.sizes() == std::set<std::size_t>{1, 2, ends_too ? 3U : 4U});
  CHECK(cluster[0].gossiper->view()->change == nullptr);
  if (ends_too) cluster.start({3});
  cluster.start({4});
  CHECK(cluster.settles());
}

TEST_CASE("machine join: no node is admitted before it is ready to copy (the cluster has data)") {
  SharedMachine cluster;
  cluster[0].holds_data = true;
  for (const std::size_t i : {2U, 3U, 4U}) {
    cluster.start({i});
    REQUIRE(cluster[i].becomes == cluster[i].id);
    REQUIRE(cluster[0].members() == 2);
    cluster[i].begin_again(cluster.seeds_of(cluster[i]));
  }
  cluster.world.run_for(3s);
  CHECK(cluster.sizes() == std::set<std::size_t>{1, 2, 5});
}

TEST_CASE("machine join: a request names only further nodes of its sender") {
  using namespace lettered;
  const auto with = [](char first, std::uint32_t seat) {
    const Applicant further{with_seat(record_of('B'), {ring::machine_begun_by(id(first)), seat}),
                            4};
    return decode<JoinRequest>(encode(JoinRequest{ClusterId{{1}}, {record_of('A'), 4}, {further}}));
  };
  CHECK(with('A', kMaxSeats)->further.size() == 1);
  CHECK_FALSE(with('C', 2).ok());
  CHECK_FALSE(with('A', 1).ok());
  CHECK_FALSE(with('A', kMaxSeats + 1).ok());
}

TEST_CASE("lost first node: it founds nothing, and finds its place through its further nodes") {
  SharedMachine cluster;
  cluster.start({2, 3, 4});
  TestNode& first = cluster.first;
  const NodeId lost = first.id;
  cluster.wipe(first);
  const bool found = GENERATE(false, true);
  const bool are_up = GENERATE(false, true);
  if (!are_up) cluster[3].kill();
  first.seat = {cluster.machine, 1};
  first.machine.further_peers = {cluster[3].reached_at()};
  REQUIRE(first.boot({first.reached_at()}, found).ok());
  cluster.world.run_for(10s);
  CHECK_FALSE(first.up());
  CHECK(first.becomes == (are_up ? lost : NodeId{}));
  CHECK((are_up || waits_for_text(first, "has lost its data")));
}

TEST_CASE("lost further node: a --replace that is left over does not spare it the majority") {
  SharedMachine cluster;
  cluster.start({2, 3, 4});
  TestNode& node = cluster[3];
  NodeId expected = node.id;
  cluster[1].kill();
  cluster.wipe(node);
  node.replaces = cluster.first.address;
  SECTION("left over") { expected = {}; }
  SECTION("left over, with the address that it shares") {
    node.replaces = node.address;
    expected = {};
  }
  SECTION("its machine is being replaced") { node.machine.is_replaced = true; }
  SECTION("it is named itself") { node.replaces = to_text(node.reached_at()); }
  cluster.start({3});
  CHECK(node.becomes == expected);
  if (!expected.is_nil()) return;
  CHECK(waits_for_text(node, "it has 1 of the 2 answers"));
  CHECK(waits_for_text(node, "--replace " + to_text(node.reached_at())));
}

TEST_CASE("resumed join: a further node's own machine does not count for accepting its boot") {
  SharedMachine cluster;
  cluster.start({2, 3});
  TestNode& node = cluster[4];
  REQUIRE(node.boot(cluster.seeds_of(node)).ok());
  REQUIRE(cluster.world.run_until([&] { return node.keeper.kept.has_value(); }, 10s));
  const auto unjoined = node.keeper.kept;
  node.kill();
  cluster.world.run_for(1s);
  node.keeper.kept = unjoined;
  // Its own machine and one other would be two of three.
  cluster[1].kill();
  REQUIRE(node.boot(cluster.seeds_of(node)).ok());
  CHECK_FALSE(cluster.world.run_until([&] { return node.up(); }, 800ms));
  CHECK(cluster.world.run_until([&] { return node.up(); }, 10s));
}

}  // namespace
}  // namespace parley::membership
