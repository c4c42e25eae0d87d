// Of two processes with one disk, only one may act as the node.
#include "tests/catch.h"
#include "tests/unit/membership/test_cluster.h"

namespace parley::membership {
namespace {

// Node 3's disk runs at two addresses: as its own, and as that of host 4.
TEST_CASE("clone: the one that the members do not hold with is refused, the other lives on",
          "[membership][cluster]") {
  for (const Generation begun : {1U, 2U}) {  // of the copy: one below, then the same
    TestCluster cluster(3);
    cluster.boot_all(1);
    REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
    const auto disk = cluster[2].keeper.kept;
    cluster[2].kill();
    REQUIRE(cluster[2].boot({}).ok());
    REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
    TestNode copy(cluster.world, 4, 5);
    copy.id = cluster[2].id;
    copy.keeper.kept = disk;
    copy.generation = begun - 1;
    REQUIRE(copy.boot({}).ok());
    REQUIRE(cluster.world.run_until([&] { return !copy.refused.empty(); }, 3s));
    INFO(copy.refused);
    CHECK(copy.refused.find("another process runs with this node's id") != std::string::npos);
    CHECK(copy.refused.find("start with an empty --data-dir") != std::string::npos);
    CHECK(copy.later == 0);
    CHECK(copy.views.empty());
    copy.kill();
    cluster.world.run_for(10s);
    CHECK(cluster[2].refused.empty());
    CHECK(cluster.whole());
  }
}

// The copy was started more often than the node, where nobody could tell it.
TEST_CASE("clone: a copy with the higher generation is refused, and harms nobody",
          "[membership][cluster]") {
  const bool taken_while_it_ran = GENERATE(false, true);
  TestCluster cluster(3);
  cluster.boot_all(1);
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
  TestNode copy(cluster.world, 4, 5);
  copy.id = cluster[2].id;
  copy.keeper.kept = cluster[2].keeper.kept;
  copy.generation = cluster[2].generation + 5;
  if (!taken_while_it_ran) {
    cluster[2].kill();
    REQUIRE(cluster[2].boot({}).ok());
    REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
  }
  for (int start = 0; start < 3; ++start) {
    REQUIRE(copy.boot({}).ok());
    REQUIRE(cluster.world.run_until([&] { return !copy.refused.empty(); }, 5s));
    INFO(copy.refused);
    CHECK(copy.refused.find("another process runs with this node's id") != std::string::npos);
    CHECK(copy.refused.find(cluster[2].address) != std::string::npos);
    CHECK(copy.later == 0);
    CHECK(copy.views.empty());
    copy.kill();
  }
  cluster.world.run_for(10s);
  CHECK(cluster.whole());
  for (const auto& node : cluster.nodes) {
    CHECK(node->refused.empty());
    CHECK(node->ever_dead.empty());
  }
}

// It served alone, in a network of its own, when the way to the others opened.
TEST_CASE("clone: a copy that served alone goes once it meets those who hold with the node",
          "[membership][cluster]") {
  TestCluster cluster(3);
  cluster.boot_all(1);
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
  TestNode copy(cluster.world, 4, 5);
  copy.id = cluster[2].id;
  copy.keeper.kept = cluster[2].keeper.kept;
  copy.generation = cluster[2].generation + 5;
  cluster[2].kill();
  REQUIRE(cluster[2].boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
  for (const auto& node : cluster.nodes) cluster.world.cut(copy.address, node->address);
  REQUIRE(copy.boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return copy.up(); }, 5s));
  cluster.world.run_for(30s);
  const bool gone = GENERATE(false, true);
  if (gone) cluster[2].kill();
  cluster.world.run_for(30s);
  for (const auto& node : cluster.nodes) {
    node->ever_dead.clear();
    cluster.world.mend(copy.address, node->address);
  }
  REQUIRE(cluster.world.run_until([&] { return !copy.refused.empty(); }, 30s));
  // Nothing was lost here that only the node had: where it is gone, its copy rebuilds itself.
  CHECK(copy.later == (gone ? 7 : 0));
  copy.kill();
  cluster.world.run_for(10s);
  for (const auto& node : cluster.nodes) CHECK(node->refused.empty());
  if (!gone) {
    CHECK(cluster.whole());
    for (const auto& node : cluster.nodes) CHECK(node->ever_dead.empty());
  }
}

TEST_CASE("clone: while the other life is silent but not known dead, nothing is served",
          "[membership][cluster]") {
  TestCluster cluster(3);
  cluster.boot_all(1);
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
  const auto disk = cluster[2].keeper.kept;
  cluster[2].kill();
  REQUIRE(cluster[2].boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
  cluster[2].kill();
  TestNode moved(cluster.world, 4, 5);  // the old disk, at another address
  moved.id = cluster[2].id;
  moved.keeper.kept = disk;
  moved.generation = 0;
  REQUIRE(moved.boot({}).ok());
  CHECK_FALSE(cluster.world.run_until([&] { return moved.up(); }, 15s));
  CHECK(moved.refused.empty());  // dead, said the others, but it may come back
  CHECK(moved.gossiper->waiting_for().find("to come back at " + cluster[2].address) !=
        std::string::npos);
  REQUIRE(cluster.world.run_until([&] { return !moved.refused.empty(); }, 60s));
  CHECK(moved.later == 2);
  CHECK(moved.views.empty());
  moved.kill();
}

// As under a supervisor that starts the copy again and again.
TEST_CASE("clone: a copy does not take the place of a node that restarts",
          "[membership][cluster]") {
  TestCluster cluster(3);
  cluster.boot_all(1);
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
  TestNode copy(cluster.world, 4, 5);
  copy.id = cluster[2].id;
  copy.keeper.kept = cluster[2].keeper.kept;
  cluster[2].kill();
  REQUIRE(cluster[2].boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
  bool gone = false;
  cluster[2].gossiper->leave(1s, [&] { gone = true; });
  REQUIRE(cluster.world.run_until([&] { return gone; }, 2s));
  cluster[2].kill();
  REQUIRE(copy.boot({}).ok());
  cluster.world.run_for(10s);
  CHECK(copy.views.empty());
  CHECK(copy.refused.empty());
  REQUIRE(cluster[2].boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return !copy.refused.empty(); }, 5s));
  CHECK(copy.later == 0);
  copy.kill();
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 10s));
  CHECK(cluster[2].refused.empty());
}

// Its configuration was copied with its disk.
TEST_CASE("clone: a copy that names the node's own address is refused too",
          "[membership][cluster]") {
  TestCluster cluster(3);
  cluster.boot_all(1);
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
  TestNode copy(cluster.world, 4, 5);
  copy.id = cluster[2].id;
  copy.keeper.kept = cluster[2].keeper.kept;
  copy.generation = GENERATE(0U, 1U, 5U);
  copy.advertised = cluster[2].address;
  cluster[2].kill();
  REQUIRE(cluster[2].boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
  const bool alone = GENERATE(false, true);  // with one other member
  if (alone) cluster[1].kill();
  REQUIRE(copy.boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return !copy.refused.empty(); }, 10s));
  CHECK(copy.refused.find(cluster[2].address) != std::string::npos);
  CHECK(copy.later == 0);
  CHECK(copy.views.empty());
  copy.kill();
  cluster.world.run_for(10s);
  CHECK(cluster[2].refused.empty());
  CHECK(cluster[2].up());
}

// Copies of all nodes, started less often than these, serve where the nodes' seeds lead.
TEST_CASE("clone: what copies at a seed's address remember ends no node", "[membership][cluster]") {
  TestCluster cluster(3);
  cluster.boot_all(1);
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
  std::vector<std::unique_ptr<TestNode>> copies;
  for (int i = 0; i < 3; ++i) {
    copies.push_back(std::make_unique<TestNode>(cluster.world, 11 + i, 5));
    copies.back()->id = cluster[static_cast<std::size_t>(i)].id;
    copies.back()->keeper.kept = cluster[static_cast<std::size_t>(i)].keeper.kept;
    copies.back()->generation = 1;
    for (const auto& node : cluster.nodes) {
      cluster.world.cut(copies.back()->address, node->address);
    }
  }
  const std::vector<Endpoint> theirs = {{copies[0]->address, 7401}};
  for (const auto& copy : copies) REQUIRE(copy->boot(theirs).ok());
  const auto all_up = [&] {
    return std::all_of(copies.begin(), copies.end(),
                       [](const auto& copy) { return copy->members() == 3; });
  };
  REQUIRE(cluster.world.run_until(all_up, 60s));
  for (int start = 0; start < 3; ++start) {
    for (auto& node : cluster.nodes) node->kill();
    for (auto& node : cluster.nodes) REQUIRE(node->boot(theirs).ok());
    REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 20s));
  }
  for (const auto& copy : copies) {
    for (const auto& node : cluster.nodes) cluster.world.mend(copy->address, node->address);
  }
  cluster[2].kill();
  cluster.world.run_for(30s);
  for (std::size_t i = 0; i < 2; ++i) {
    INFO("node " << i << " " << cluster[i].refused);
    CHECK(cluster[i].up());
    CHECK(cluster[i].refused.empty());
  }
  for (const auto& copy : copies) copy->kill();
}

TEST_CASE("moved disk: a lone node copies first if it joins a cluster with data (after a crash)",
          "[membership][cluster]") {
  TestCluster cluster(2);
  REQUIRE(cluster[0].boot({}).ok());
  REQUIRE(cluster[1].boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return cluster[0].up() && cluster[1].up(); }, 3s));
  cluster[0].holds_data = true;
  cluster[1].kill();
  TestNode moved(cluster.world, 4, 5);
  moved.id = cluster[1].id;
  moved.keeper.kept = cluster[1].keeper.kept;
  moved.generation = cluster[1].generation;
  moved.stopped_cleanly = false;
  REQUIRE(moved.boot(cluster.seeds(1)).ok());
  REQUIRE(cluster.world.run_until([&] { return !moved.refused.empty(); }, 10s));
  CHECK(moved.refused == "the cluster holds data: this node copies its share before it takes part");
  moved.kill();
}

}  // namespace
}  // namespace parley::membership
