// The cures of weak levels, factors and racks, run as the doctor prints them.
#include "tests/process/cured_cluster.h"

namespace parley::process_test {
namespace {

TEST_CASE("cures: a cluster grows from one node to three") {
  CuredCluster cluster({.nodes = 3}, 2);
  cluster.type("put k v");
  Cure alone(cluster, 0, "single_node");
  const local::ScratchDirectory backups;
  alone.run("backup", {.fill = {{"DIR", backups.path()}}});
  REQUIRE(cluster.start_nodes({1}, 60s));
  alone.await_gone();

  Cure pair(cluster, 0, "node_loss", "Add a third node");
  REQUIRE(cluster.start_nodes({2}, 60s));
  pair.await_gone();
}

TEST_CASE("cures: levels and factors are mended (a keyspace named --yes)") {
  CuredCluster cluster({.nodes = 3});
  cluster.type("keyspace create --rf 1 -- --yes");
  Cure factor(cluster, 0, "node_loss");
  factor.run("keyspace alter");
  factor.await_gone();

  cluster.type("consistency set -k --yes --read all --write 3");
  Cure levels(cluster, 0, "node_loss");
  levels.run("consistency set");
  levels.await_gone();

  cluster.type("consistency set -k --yes --write 3");
  cluster.lose({2});
  cluster.type("remove --yes " + cluster.address(2));
  Cure too_high(cluster, 0, "level_too_high");
  CHECK(cluster.gauge_of("level_too_high") == 1);
  too_high.run("consistency set");
  too_high.await_gone();
  CHECK(cluster.gauge_of("level_too_high") == 0);
  cluster.type("put -k --yes k v");
}

TEST_CASE("cures: each way to lose a rack is mended") {
  CuredCluster cluster(
      {.nodes = 5, .node_flags = {{}, {"--rack=a"}, {"--rack=b"}, {"--rack=b"}, {"--rack=b"}}});
  Cure off(cluster, 0, "racks_off");
  CHECK(says(off.run("enable-racks", {.fill = {{"RACK", "a"}}}), "to begin"));
  off.run("enable-racks", {.fill = {{"RACK", "a"}}, .options = "--yes"});
  off.await_gone();

  Cure two_racks(cluster, 0, "rack_loss", "third --rack");
  CHECK(says(two_racks.run("rack", {.fill = {{"RACK", "c"}}}), "to begin"));
  two_racks.run("rack", {.fill = {{"RACK", "c"}}, .options = "--yes"});
  two_racks.await_gone();

  cluster.type("keyspace create --rf 5 --read 4 -- -five");
  Cure level(cluster, 0, "rack_loss", "'-five'");
  level.run("consistency set");
  level.await_gone();

  cluster.type("keyspace create --rf 4 -- -four");
  Cure factor(cluster, 0, "rack_loss", "'-four'");
  factor.run("keyspace alter");
  factor.await_gone();

  cluster.type("keyspace create both --rf 4 --write 3");
  Cure both(cluster, 0, "rack_loss", "'both'");
  both.run("consistency set");
  both.run("keyspace alter");
  both.await_gone();
}

}  // namespace
}  // namespace parley::process_test
