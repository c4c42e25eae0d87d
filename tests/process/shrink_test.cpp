// Nodes leave a cluster for good while clients are at work.
#include <csignal>

#include "tests/process/load.h"
#include "tests/process/own_cluster.h"
#include "tests/process/shrinking.h"

using namespace parley;
using namespace parley::process_test;

namespace {

// Whoever lets a node leave, through node 0, and waits for it.
struct Watching {
  Watching(Shrinking& cluster, std::size_t node)
      : err(cluster.data_dir(0) + ".err"),
        process({local::program_folder() + "/parley", "decommission", cluster.address(node),
                 "--yes", "-e", cluster.client_endpoint(0)},
                "", err) {}
  std::string said() const { return local::read_file(err); }

  const std::string err;
  local::Process process;
};

}  // namespace

TEST_CASE("shrink: six nodes become three while clients go on at quorum", "[shrink]") {
  Shrinking cluster(7, 6);
  Expected expected;
  write_all(*cluster.client({0, 1, 2}, 20s), "before-", 2000, "value ", expected);
  Load load(cluster, {0, 1, 2, 3, 4, 5});
  std::vector<std::size_t> left = {0, 1, 2, 3, 4, 5};
  for (const std::size_t node : {5U, 0U, 3U}) {
    const std::size_t then = load.done();
    REQUIRE(eventually(20s, [&] { return load.done() > then + 100; }));
    // Whom one asks does not matter, be it the node itself.
    const auto done = cluster.decommission(node == 0 ? 0 : 1, node, {"--yes"});
    INFO(done.err << cluster.log(node));
    CHECK(done.exit_code == 0);
    CHECK(done.out ==
          cluster.address(node) + " has left the cluster; its data directory can be deleted\n");
    CHECK(cluster.process(node)->wait(15s) == 0);
    std::erase(left, node);
    CHECK(eventually(10s, [&] { return cluster.consists_of(left); }));
  }
  const std::size_t then = load.done();
  REQUIRE(eventually(20s, [&] { return load.done() > then + 100; }));
  expected.merge(load.stop());
  INFO(load.why());
  CHECK(load.failed() == 0);
  CHECK(count_wrong(*cluster.client({1}, 20s, false), expected) == 0);
  const auto everybody = cluster.client(left, 20s);
  CHECK(eventually(30s, [&] { return count_diverged(*everybody, keys_of(expected)) == 0; }));
  for (const std::size_t node : left) {
    CHECK(count_wrong(*cluster.client({node}, 20s, false), expected, "one") == 0);
  }
  // Its directory has left with it.
  const std::size_t lines = cluster.log(5).size();
  cluster.launch(5);
  CHECK(cluster.process(5)->wait(15s) == 1);
  const std::string said = cluster.log(5).substr(lines);
  INFO(said);
  CHECK(says(said, "parleyd: this node has left its cluster"));
  CHECK(cluster.consists_of(left));
  cluster.launch(6);
  REQUIRE(cluster.wait_ready(6, 60s));
  left.push_back(6);
  CHECK(eventually(10s, [&] { return cluster.consists_of(left); }));
}

TEST_CASE("shrink: one node leaves at a time, and waits for a missing majority", "[shrink]") {
  Shrinking cluster(5, 5);
  Expected expected;
  write_all(*cluster.client({0}, 20s), "before-", 500, "value ", expected);
  const auto plan = cluster.decommission(0, 3);
  INFO(plan.out << plan.err);
  CHECK(plan.exit_code == 0);
  CHECK(says(plan, "parley decommission --yes " + cluster.address(3)));
  const auto told = cli_json(cluster, 0, {"decommission", cluster.address(3)}).json;
  CHECK(told.at("outcome") == "planned");
  CHECK(told.at("address") == cluster.address(3));
  CHECK(told.at("others").size() == 4);
  CHECK(told.at("copying_ms") > 0);
  CHECK(cluster.status_of(0, 3) == "UN");

  cluster.hold_changes(4);
  REQUIRE(cluster.decommission(0, 3, {"--yes", "--no-wait"}).exit_code == 0);
  CHECK(cluster.status_of(0, 3) == "UL");
  CHECK(eventually(10s, [&] {
    return says(cluster.decommission(0, 3), "the keyspace 'pairs' waits for " + cluster.address(4));
  }));
  CHECK(says(cluster.cli(0, {"status"}).err, "% copied"));
  CHECK(cli_json(cluster, 0, {"topology", "status"}).json.at("copied") < 1);

  Watching watching(cluster, 3);
  REQUIRE(eventually(10s, [&] { return says(watching.said(), cluster.address(4)); }));
  watching.process.signal(SIGINT);
  CHECK(watching.process.wait(5s) == 130);
  CHECK(says(watching.said(), "parley: interrupted; " + cluster.address(3) + " goes on"));
  CHECK(cluster.status_of(0, 3) == "UL");

  CHECK(cluster.decommission(0, 3, {"--abort"}).exit_code == 0);
  CHECK(eventually(5s, [&] { return cluster.status_of(0, 3) == "UN"; }));
  cluster.launch(4);
  REQUIRE(cluster.wait_ready(4, 60s));
  REQUIRE(eventually(20s, [&] { return cluster.consists_of({0, 1, 2, 3, 4}); }));
  CHECK(count_wrong(*cluster.client({3}, 20s, false), expected) == 0);

  cluster.hold_changes(4);
  REQUIRE(cluster.decommission(0, 3, {"--yes", "--no-wait"}).exit_code == 0);
  check_refused(cluster.decommission(1, 2, {"--yes"}), 4, "leave");
  cluster.launch(4);
  CHECK(cluster.process(3)->wait(30s) == 0);
  CHECK(eventually(10s, [&] { return cluster.consists_of({0, 1, 2, 4}); }));
}

TEST_CASE("shrink: a node that is killed while it leaves goes on when it starts", "[shrink]") {
  Shrinking cluster(5, 5);
  Expected expected;
  write_all(*cluster.client({0, 1, 2}, 20s), "before-", 5000, "value ", expected);
  Load load(cluster, {0, 1, 2});
  Watching watching(cluster, 4);
  REQUIRE(eventually(10s, [&] { return !watching.said().empty(); }));
  for (const char* step : {"node.leaves", "node.empties"}) {
    REQUIRE(eventually(30s, [&] { return says(cluster.log(4), step); }));
    cluster.kill9(4);
    cluster.launch(4);
  }
  const auto ended = cluster.process(4)->wait(60s);
  INFO(cluster.log(4));
  CHECK((ended == 0 || ended == 1));  // 1: it had left just before it was killed
  INFO(watching.said());
  CHECK(watching.process.wait(10s) == 0);
  expected.merge(load.stop());
  INFO(load.why());
  CHECK(load.failed() == 0);
  CHECK(eventually(10s, [&] { return cluster.consists_of({0, 1, 2, 3}); }));
  CHECK(count_wrong(*cluster.client({1}, 20s, false), expected) == 0);
}

TEST_CASE("shrink: parley cluster up starts new nodes for those that have left", "[shrink]") {
  const OwnCluster cluster;
  REQUIRE(cluster.run("up", {"--nodes", "5"}).exit_code == 0);
  for (const std::size_t node : {4U, 5U}) {
    const std::string leaver = cluster.node(node).at("address");
    CHECK(cluster.parley({"decommission", leaver, "--yes"}).exit_code == 0);
  }
  REQUIRE(eventually(10s, [&] { return cluster.pids()[4] == 0; }));
  const auto up = cluster.run("up");
  INFO(up.out << up.err);
  CHECK(up.exit_code == 0);
  CHECK(says(up, "new, as the earlier one had left the cluster: n"));
  for (std::size_t node = 1; node <= 5; ++node) CHECK(cluster.node(node).at("status") == "UN");
}

TEST_CASE("shrink: the only node stays", "[shrink]") {
  Shrinking cluster(1, 1);
  const auto plan = cluster.decommission(0, 0);
  CHECK(plan.exit_code == 0);
  CHECK(says(plan, "it is the only node"));
  check_refused(cluster.decommission(0, 0, {"--yes"}), 1, "it is the only node");
  check_refused(cluster.cli(0, {"decommission", "127.0.0.9", "--yes"}), 2, "no node has");
  check_refused(cluster.cli(0, {"decommission", "", "--yes"}), 2, "no node is named");
  check_refused(cluster.decommission(0, 0, {"--no-wait"}), 2, "--no-wait goes with --yes");
  check_refused(cluster.cli(0, {"rack", cluster.address(0), ""}), 2, "a rack is named by");
  check_refused(cluster.cli(0, {"topology", "plan", "join", "--rack", ""}), 2,
                "a rack is named by");
  CHECK(cluster.status_of(0, 0) == "UN");
}

TEST_CASE("shrink: three nodes become one while clients go on at all levels", "[shrink]") {
  Shrinking cluster(3, 3);
  REQUIRE(eventually(10s, [&] { return cluster.consists_of({0, 1, 2}); }));
  Load load(cluster, {0});
  REQUIRE(eventually(20s, [&] { return load.done() > 100; }));
  CHECK(says(cluster.decommission(0, 2, {"--yes"}), "each key will have 2 instead of 3 copies"));
  REQUIRE(eventually(10s, [&] { return cluster.consists_of({0, 1}); }));
  CHECK(cluster.decommission(0, 1, {"--yes"}).exit_code == 0);
  const Expected expected = load.stop();
  INFO(load.why());
  CHECK(load.failed() == 0);
  REQUIRE(eventually(10s, [&] { return cluster.consists_of({0}); }));
  CHECK(count_wrong(*cluster.client({0}, 20s, false), expected) == 0);
}

TEST_CASE("shrink: an old plan is refused, and too few nodes are said and allowed", "[shrink]") {
  Shrinking cluster(4, 4);
  Expected expected;
  write_all(*cluster.client({0}, 20s), "before-", 200, "value ", expected);
  const auto ring_of_plan = [&] {
    return cli_json(cluster, 0, {"decommission", cluster.address(2)})
        .json.at("ring")
        .get<std::string>();
  };
  REQUIRE(eventually(10s, [&] { return cluster.consists_of({0, 1, 2, 3}); }));
  const std::string old = ring_of_plan();
  REQUIRE(cluster.decommission(0, 3, {"--yes"}).exit_code == 0);
  REQUIRE(eventually(10s, [&] { return cluster.consists_of({0, 1, 2}); }));
  check_refused(cluster.decommission(0, 2, {"--yes", "--ring", old}), 1, "the ring has changed");
  CHECK(cluster.status_of(0, 2) == "UN");

  CHECK(says(cluster.decommission(0, 2), "each key will have 2 instead of 3 copies"));
  CHECK(cluster.decommission(0, 2, {"--yes", "--ring", ring_of_plan()}).exit_code == 0);
  CHECK(eventually(10s, [&] { return cluster.consists_of({0, 1}); }));
  CHECK(count_wrong(*cluster.client({1}, 20s, false), expected) == 0);
}
