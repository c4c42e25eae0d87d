// A founder has lost its disk, and founds a second cluster at its old address.
#include "tests/catch.h"
#include "tests/unit/membership/test_cluster.h"

namespace parley::membership {
namespace {

// Three members, and a fourth node that does not run.
struct Three : TestCluster {
  Three() : TestCluster(4) {
    for (std::size_t i = 0; i < 3; ++i) REQUIRE(nodes[i]->boot(seeds(1)).ok());
    world.run_for(10s);
    REQUIRE(nodes[2]->members() == 3);
  }
  void empty(std::size_t i) {
    nodes[i]->kill();
    world.run_for(30s);
    nodes[i]->keeper.kept.reset();
    nodes[i]->id.octets[7] = 1;
  }
  bool has_stopped(std::size_t i) const {
    const std::string why = nodes[i]->gossiper->waiting_for();
    return !nodes[i]->up() && why.find("empty --data-dir, with --seed 127.0.0.") != why.npos;
  }
};

TEST_CASE("former cluster: an emptied founder stops serving", "[membership][cluster]") {
  Three cluster;
  std::vector<Endpoint> seeds;
  bool found = false;
  SECTION("without seeds") {}
  SECTION("as its own seed") { seeds = cluster.seeds(1); }
  SECTION("with --found") { found = true; }
  SECTION("after writes") { cluster[0].holds_data = true; }
  SECTION("where no datagrams pass") {
    cluster.world.set_datagram_loss(1);
    cluster.world.run_for(30s);
  }
  cluster.empty(0);
  for (int start = 0; start < 2; ++start) {
    cluster[0].kill();
    REQUIRE(cluster[0].boot(seeds, found).ok());
    REQUIRE(cluster.world.run_until([&] { return cluster.has_stopped(0); }, 6s));
  }
  for (const std::size_t i : {1U, 2U}) {
    CHECK(cluster[i].up());
    cluster[i].kill();
  }
  cluster.world.run_for(120s);
  CHECK(cluster.has_stopped(0));
}

TEST_CASE("former cluster: two emptied nodes stop, unless their cluster has long been in use",
          "[membership][cluster]") {
  const bool in_use = GENERATE(false, true);
  Three cluster;
  cluster[2].kill();
  for (const std::size_t i : {0U, 1U}) cluster.empty(i);
  for (const std::size_t i : {0U, 1U}) REQUIRE(cluster[i].boot(cluster.seeds(1)).ok());
  cluster.world.run_for(in_use ? 120s : 5s);
  REQUIRE(cluster[0].members() == 2);
  cluster[0].holds_data = cluster[1].holds_data = true;
  REQUIRE(cluster[2].boot({}).ok());
  cluster.world.run_for(20s);
  for (const std::size_t i : {0U, 1U}) CHECK(cluster.has_stopped(i) == !in_use);
  CHECK(cluster[2].up());
}

TEST_CASE("former cluster: a node that has stopped serving takes no change of its layout",
          "[membership][cluster]") {
  Three cluster;
  cluster.empty(0);
  REQUIRE(cluster[0].boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return cluster.has_stopped(0); }, 6s));
  std::optional<Result<LayoutPtr>> chosen;
  cluster[0].gossiper->layouts().propose({[](Layout&) { return Status(Done{}); }},
                                         [&](const auto& layout) { chosen = layout; });
  REQUIRE(cluster.world.run_until([&] { return chosen.has_value(); }, 1s));
  REQUIRE_FALSE(chosen->ok());
  CHECK(chosen->error().code == ErrorCode::NotReady);
}

TEST_CASE("former cluster: another cluster may take over an address", "[membership][cluster]") {
  Three cluster;
  cluster.empty(0);
  SECTION("with another name") { REQUIRE(cluster[0].boot({}, false, "another").ok()); }
  SECTION("with a member elsewhere") {
    REQUIRE(cluster[0].boot({}).ok());
    REQUIRE(cluster.world.run_until([&] { return cluster.has_stopped(0); }, 6s));
    REQUIRE(cluster[3].boot(cluster.seeds(1)).ok());
  }
  cluster.world.run_for(20s);
  REQUIRE(cluster[0].up());
  CHECK(cluster[0].gossiper->view()->change == nullptr);
}

}  // namespace
}  // namespace parley::membership
