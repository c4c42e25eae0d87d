// The cures of data centres, run as the doctor prints them.
#include "tests/process/cured_cluster.h"

namespace parley::process_test {
namespace {

TEST_CASE("cures: a second centre gets its nodes, replicas and home, and a third its vote") {
  CuredCluster cluster({.nodes = 7, .node_flags = {{}, {}, {}, {"--dc=west"}, {"--dc=west"}}}, 4);
  cluster.type("keyspace create -- --yes");
  cluster.type("dc add typo --first east");
  Cure empty(cluster, 0, "dc_unused", "has no nodes");
  CHECK(says(empty.run("dc remove"), "to begin"));
  empty.run("dc remove", {.options = "--yes"});
  empty.await_gone();

  cluster.type("dc add west");
  REQUIRE(cluster.start_nodes({3, 4}, 60s));
  Cure unused(cluster, 0, "dc_unused", "has no replicas");
  unused.run("keyspace alter");
  unused.await_gone();

  cluster.type("consistency set -k --yes --read local_quorum");
  Cure pair(cluster, 0, "node_loss", "parleyd with --dc west,");
  cluster.add_flags(5, {"--dc", "west"});
  REQUIRE(cluster.start_nodes({5}, 60s));
  pair.await_gone();

  cluster.type("keyspace create thin --rf east=3,west=2 --home east --write 2");
  Cure thin(cluster, 0, "node_loss", "'thin'");
  thin.run("keyspace alter");
  thin.await_gone();
  cluster.type("consistency set -k thin --write 3");
  Cure level(cluster, 0, "node_loss", "--write local_quorum");
  level.run("consistency set");
  level.await_gone();

  cluster.type("keyspace alter --home east,west -- --yes");
  Cure homes(cluster, 0, "two_homes");
  homes.run("keyspace alter");
  homes.await_gone();

  Cure votes(cluster, 0, "dc_majority");
  votes.run("dc add", {.fill = {{"NAME", "north"}}});
  cluster.add_flags(6, {"--dc", "north"});
  REQUIRE(cluster.start_nodes({6}, 60s));
  votes.await_gone();
}

TEST_CASE("cures: a lost centre is removed (the only home, or none)") {
  const bool is_home = GENERATE(true, false);
  CuredCluster cluster({.dcs = {{"east", 1}, {"west", 1}, {"north", 1}}});
  cluster.type("put k v -c all");
  cluster.lose({is_home ? 0U : 2U}, 1);
  Cure cure(cluster, 1, "dc_unreachable");
  CHECK(says(cure.text(), "--home") == is_home);
  CHECK(says(cure.run("dc remove"), "to begin"));
  cure.run("dc remove", {.options = "--yes"});
  cure.await_gone();
  cluster.type("get k -c quorum", 1);
}

TEST_CASE("cures: they lead through the loss of the home (three against three)") {
  CuredCluster cluster({.dcs = {{"east", 3}, {"west", 3}}});
  cluster.type("keyspace create cache --rf east=1,west=1 --home east");
  cluster.type("put k v -c all");
  cluster.lose({0, 1, 2}, 3);
  cluster.type("put hinted v -c local_quorum", 3);
  Cure majority(cluster, 3, "majority_down");
  majority.run("recover", {.options = "--yes --no-wait"});
  majority.await_gone();
  check_omits(cluster.diagnosis(3),
              {"Bring", "Start", "abort", "recover", "catches up", "--dc east"});

  Cure keys(cluster, 3, "keys_unavailable", "stopped");
  CHECK(says(keys.run("dc remove"), "to begin"));
  Cure centre(cluster, 3, "dc_unreachable", "stopped");
  CHECK(says(centre.run("dc remove"), "to begin"));
  cluster.lose({5}, 3);  // `cache` will wait for it
  check_omits(cluster.diagnosis(3), {"majority_down"});
  Cure change(cluster, 3, "change_waits", "stopped");
  change.run("dc remove", {.options = "--yes --no-wait"});

  Cure leaving(cluster, 3, "dc_unreachable", "follow its removal");
  CHECK(says(leaving.run("dc status"), "leaving"));
  cluster.launch(5);
  for (Cure* one : {&leaving, &change, &centre, &keys}) one->await_gone();
  cluster.type("get k -c quorum", 3);
}

}  // namespace
}  // namespace parley::process_test
