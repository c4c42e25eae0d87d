// A disk that is started at another address may be the copy of one whose process still runs.
#include "tests/catch.h"
#include "tests/unit/membership/test_cluster.h"

namespace parley::membership {
namespace {

// The third node's disk, on a machine of its own.
struct Elsewhere {
  Elsewhere() {
    cluster.boot_all(1);
    REQUIRE(cluster.world.run_until([this] { return cluster.whole(); }, 5s));
    later.id = cluster[2].id;
    later.generation = 1;
    cluster.world.run_for(1s);
    later.keeper.kept = cluster[2].keeper.kept;
    cluster[2].kill();
  }
  ~Elsewhere() { later.kill(); }

  void start(TestNode& node) {
    node.kill();
    REQUIRE(node.boot({}).ok());
    REQUIRE(cluster.world.run_until([&node] { return node.up(); }, 30s));
  }
  bool counts() {
    cluster.world.run_for(2s);
    return cluster[0].gossiper->view()->find(later.id)->serves();
  }

  TestCluster cluster{3};
  TestNode later{cluster.world, 9, 5};
};

TEST_CASE("earlier place: a disk counts at once where no other process can have it",
          "[membership][cluster]") {
  Elsewhere there;
  there.later.stopped_cleanly = true;
  there.start(there.later);
  CHECK_FALSE(there.later.gossiper->may_run_twice());
  CHECK(there.counts());
}

TEST_CASE("earlier place: a disk that began again at its address counts at once",
          "[membership][cluster]") {
  Elsewhere there;
  there.cluster[2].stopped_cleanly = false;
  there.start(there.cluster[2]);
  CHECK_FALSE(there.cluster[2].gossiper->may_run_twice());
  CHECK(there.counts());
}

TEST_CASE("earlier place: elsewhere a disk counts for nothing before it is told to, in each life",
          "[membership][cluster]") {
  Elsewhere there;
  there.later.stopped_cleanly = false;
  for (int boot = 0; boot < 2; ++boot) {
    there.start(there.later);
    CHECK(there.later.gossiper->may_run_twice());
    CHECK(there.later.gossiper->previous_address() == Endpoint{"127.0.0.3", 7401});
    CHECK_FALSE(there.counts());
  }
  // Nor at its earlier address: the other process may wake up, and end its own doubt.
  there.later.kill();
  there.cluster[2].stopped_cleanly = false;
  there.cluster[2].keeper.kept = there.later.keeper.kept;
  there.cluster[2].generation = there.later.generation;
  there.start(there.cluster[2]);
  CHECK(there.cluster[2].gossiper->previous_address() == there.later.reached_at());
  there.later.keeper.kept = there.cluster[2].keeper.kept;
  there.later.generation = there.cluster[2].generation;
  there.cluster[2].kill();
  there.start(there.later);
  CHECK(there.later.gossiper->previous_address() == Endpoint{"127.0.0.3", 7401});

  there.later.gossiper->begin_serving();
  CHECK_FALSE(there.later.gossiper->may_run_twice());
  CHECK(there.counts());
  there.start(there.later);  // this is its place now
  CHECK_FALSE(there.later.gossiper->may_run_twice());
  CHECK(there.counts());
}

TEST_CASE("clone: of two nodes one stays when a copy of the other one's disk waits for its place",
          "[membership][cluster]") {
  TestCluster cluster(2);
  cluster.boot_all(1);
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
  cluster.world.run_for(1s);
  TestNode copy(cluster.world, 9, 5);
  copy.id = cluster[1].id;
  copy.generation = 1;
  copy.keeper.kept = cluster[1].keeper.kept;
  cluster[1].keeper.count += 100;  // that the copy does not have
  cluster.world.run_for(2s);
  cluster[1].kill();
  REQUIRE(copy.boot({}).ok());
  cluster.world.run_for(20s);
  CHECK(cluster[0].refused.empty());
  CHECK(cluster[0].up());
  copy.kill();
}

}  // namespace
}  // namespace parley::membership
