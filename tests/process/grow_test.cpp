// A cluster that holds data grows while clients are at work.
#include "tests/process/load.h"
#include "tests/process/metrics.h"
#include "tests/process/shrinking.h"
#include "tests/process/sockets.h"

using namespace parley;
using namespace parley::process_test;

namespace {

LocalClusterOptions nodes(std::size_t count, std::size_t seeds) {
  LocalClusterOptions options;
  options.nodes = count;
  options.seeds = seeds;
  return options;
}

// The first `count` of them, empty.
void start(LocalCluster& cluster, std::size_t count) {
  for (std::size_t i = 0; i < count; ++i) cluster.launch(i);
  for (std::size_t i = 0; i < count; ++i) REQUIRE(cluster.wait_ready(i));
}

bool all_normal(LocalCluster& cluster, std::size_t count) {
  const auto status = cluster.client({0}, 20s, false)->status();
  return status.ok() && status->views_agree && status->nodes.size() == count &&
         std::all_of(status->nodes.begin(), status->nodes.end(),
                     [](const auto& node) { return node.status == "UN"; });
}

}  // namespace

TEST_CASE("grow: three nodes become six while clients go on at quorum", "[grow]") {
  LocalCluster cluster(nodes(6, 3));
  start(cluster, 3);
  Expected expected;
  write_all(*cluster.client({0, 1, 2}, 20s), "before-", 2000, "value ", expected);
  Load load(cluster, {0, 1, 2});
  REQUIRE(eventually(20s, [&] { return load.done() > 100; }));
  SECTION("one by one") {
    for (std::size_t i = 3; i < 6; ++i) {
      cluster.launch(i);
      REQUIRE(cluster.wait_ready(i, 60s));
    }
  }
  SECTION("all at once") {
    for (std::size_t i = 3; i < 6; ++i) cluster.launch(i);
    for (std::size_t i = 3; i < 6; ++i) REQUIRE(cluster.wait_ready(i, 60s));
  }
  const std::size_t then = load.done();
  REQUIRE(eventually(20s, [&] { return load.done() > then + 100; }));
  expected.merge(load.stop());
  INFO(load.why());
  CHECK(load.failed() == 0);
  REQUIRE(eventually(20s, [&] { return all_normal(cluster, 6); }));
  const auto status = cluster.client({0}, 20s, false)->status();
  for (const auto& node : status->nodes) CHECK(node.owns < 0.5 * 1.25);
  const Json balance = cli_json(cluster, 0, {"ring"}).json.at("balance");
  CHECK(balance.size() == 6);
  for (const Json& row : balance) {
    CHECK(row.at("of_fair_share").get<double>() == Approx(row.at("owns").get<double>() / 0.5));
  }
  CHECK(says(cluster.cli(0, {"ring"}).err, "times its fair share"));
  const auto everybody = cluster.client({}, 20s);
  CHECK(eventually(30s, [&] { return count_diverged(*everybody, keys_of(expected)) == 0; }));
  // What the first ones owned before does not stay on their disks.
  const auto erased = [&] { return metric_of_all(cluster, "parley_surplus_erased_total"); };
  CHECK(eventually(40s, [&] { return erased() > 1000; }));
  // Without two of the first ones the new ones have to know.
  for (const std::size_t gone : {0U, 1U}) {
    cluster.kill9(gone);
    REQUIRE(cluster.wait_sees_up(2, gone == 0 ? std::vector<std::size_t>{1, 2, 3, 4, 5}
                                              : std::vector<std::size_t>{2, 3, 4, 5}));
  }
  std::size_t lost = 0;
  const auto left = cluster.client({3}, 20s, false);
  for (const auto& [key, value] : expected) {
    const auto read = left->get(key, read_at("one"));
    const bool right = read.values.size() == 1 && read.values[0].value == value;
    lost += right ? 0 : 1;
  }
  CHECK(lost == 0);
}

TEST_CASE("grow: a lone node gets a second and a third one", "[grow]") {
  LocalCluster cluster(nodes(3, 1));
  start(cluster, 1);
  Expected expected;
  write_all(*cluster.client({0}, 20s, false), "before-", 500, "value ", expected);
  Load load(cluster, {0});
  for (const std::size_t i : {1U, 2U}) {
    cluster.launch(i);
    REQUIRE(cluster.wait_ready(i, 60s));
  }
  const std::size_t then = load.done();
  REQUIRE(eventually(20s, [&] { return load.done() > then + 100; }));
  expected.merge(load.stop());
  INFO(load.why());
  CHECK(load.failed() == 0);
  REQUIRE(eventually(20s, [&] { return all_normal(cluster, 3); }));
  cluster.kill9(0);
  REQUIRE(cluster.wait_settled());
  CHECK(count_wrong(*cluster.client({2}, 20s, false), expected) == 0);
}

TEST_CASE("grow: a node that is killed while it copies goes on, and clients do not notice",
          "[grow]") {
  LocalCluster cluster(nodes(4, 3));
  start(cluster, 3);
  Expected expected;
  write_all(*cluster.client({0, 1, 2}, 20s), "before-", 5000, "value ", expected);
  Load load(cluster, {0, 1, 2});
  for (std::size_t kill = 0; kill < 5; ++kill) {
    const std::size_t then = load.done();
    cluster.launch(3);
    REQUIRE(eventually(20s, [&] { return load.done() > then + 20 * (kill + 1); }));
    cluster.kill9(3);
  }
  cluster.launch(3);
  REQUIRE(cluster.wait_ready(3, 60s));
  expected.merge(load.stop());
  INFO(load.why());
  CHECK(load.failed() == 0);
  REQUIRE(eventually(20s, [&] { return all_normal(cluster, 4); }));
  CHECK(count_wrong(*cluster.client({3}, 20s, false), expected) == 0);
}

TEST_CASE("grow: a join goes on when a member is back (it is restarted in the middle)", "[grow]") {
  Shrinking cluster(4, 3, {"--allow-faults"});
  Expected expected;
  write_all(*cluster.client({0, 1, 2}, 20s), "before-", 200, "value ", expected);
  // With this keyspace the join cannot end while the new node cannot reach a member. The cut ends
  // with the process of that member.
  REQUIRE(cluster.cli(0, {"keyspace", "create", "pairs", "--rf", "2"}).exit_code == 0);
  const client::FaultSpec cut{.peer = cluster.address(3), .traffic = "peer", .cut = true};
  REQUIRE(cluster.client({1}, 20s, false)->inject_fault(cut).ok());
  Load load(cluster, {0, 1, 2});
  cluster.launch(3);
  REQUIRE(eventually(20s, [&] { return cluster.status_of(0, 3) == "UJ"; }));
  CHECK(cluster.terminate(1) == 0);
  CHECK(eventually(10s, [&] { return cluster.status_of(0, 3) == "UJ"; }));
  cluster.launch(1);
  REQUIRE(cluster.wait_ready(1, 60s));
  REQUIRE(cluster.wait_ready(3, 60s));
  expected.merge(load.stop());
  INFO(load.why());
  CHECK(load.failed() == 0);
  CHECK(count_wrong(*cluster.client({3}, 20s, false), expected) == 0);
}

TEST_CASE("grow: a join is taken back while it copies, and a new node that is lost is removed",
          "[grow]") {
  Shrinking cluster(6, 3);
  Expected expected;
  write_all(*cluster.client({0, 1, 2}, 20s), "before-", 200, "value ", expected);
  cluster.hold_changes(2);  // so a new node is still copying when the test goes on
  const auto copies = [&](std::size_t node) {
    cluster.launch(node);
    return eventually(20s, [&] { return cluster.status_of(0, node) == "UJ"; });
  };
  REQUIRE(copies(3));
  CHECK(says(cluster.cli(0, {"status"}).err, cluster.address(3) + " joins the cluster"));
  CHECK(eventually(10s, [&] { return says(cluster.cli(0, {"status"}).err, "% copied"); }));
  CHECK(http_get(cluster.address(3), 7402, "/readyz").status == 503);
  CHECK(metric(http_get(cluster.address(3), 7402, "/metrics").body, "parley_ring_changing") == 1);
  const std::vector<std::string> explain = {"consistency", "explain", "key"};
  CHECK(says(cluster.cli(0, explain).err, cluster.address(3) + " joins, leaves or moves"));
  CHECK(cli_json(cluster, 0, explain).json.at("changing") == Json::array({cluster.address(3)}));
  const auto back = cluster.cli(1, {"topology", "abort", "--timeout", "20s"});
  INFO(back.err << cluster.log(3));
  CHECK(back.out == cluster.address(3) + " does not join; its process ends\n");
  CHECK(cluster.process(3)->wait(15s) == 0);

  REQUIRE(copies(4));
  cluster.kill9(4);
  cluster.launch(2);
  REQUIRE(cluster.wait_ready(2, 60s));
  REQUIRE(eventually(15s, [&] { return cluster.status_of(0, 4) == "DJ"; }));
  CHECK(eventually(20s, [&] {
    return says(cluster.cli(0, {"status"}).err,
                "joins the cluster; it waits for " + cluster.address(4));
  }));
  const auto removed = cluster.cli(1, {"remove", cluster.address(4), "--yes"});
  INFO(removed.err);
  CHECK(removed.out == cluster.address(4) + " is removed from the cluster\n");
  CHECK(says(removed.err, "no key loses a copy"));

  cluster.launch(5);
  REQUIRE(cluster.wait_ready(5, 60s));
  CHECK(eventually(10s, [&] { return cluster.consists_of({0, 1, 2, 5}); }));
  CHECK(count_wrong(*cluster.client({5}, 20s, false), expected) == 0);
  // Both join when they are started again, with the directories that they have.
  for (const std::size_t node : {3U, 4U}) cluster.launch(node);
  for (const std::size_t node : {3U, 4U}) REQUIRE(cluster.wait_ready(node, 60s));
  CHECK(eventually(10s, [&] { return cluster.consists_of({0, 1, 2, 3, 4, 5}); }));
  CHECK(count_wrong(*cluster.client({3}, 20s, false), expected) == 0);
}

TEST_CASE("grow: a new node waits for another change, and the members say so", "[grow]") {
  Shrinking cluster(5, 4);
  cluster.hold_changes(2);
  REQUIRE(cluster.decommission(0, 3, {"--yes", "--no-wait"}).exit_code == 0);
  cluster.launch(4);
  const std::string waits = cluster.address(4) +
                            " is to join, and waits for its admission: the node at " +
                            cluster.peer_endpoint(3);
  REQUIRE(eventually(20s, [&] { return says(cluster.cli(1, {"topology", "status"}).err, waits); }));
  CHECK(says(cluster.cli(0, {"status"}).err, waits));
  const Json waiting = cli_json(cluster, 0, {"topology", "status"}).json.at("waiting");
  CHECK(waiting.at(0).at("address") == cluster.address(4));
  cluster.launch(2);
  CHECK(eventually(60s, [&] { return cluster.consists_of({0, 1, 2, 4}); }));
}

TEST_CASE("grow: a new node says whom it waits for, and joins later (a majority is down)",
          "[grow]") {
  Shrinking cluster(4, 3);
  Expected expected;
  write_all(*cluster.client({0, 1, 2}, 20s), "before-", 200, "value ", expected);
  for (const std::size_t node : {1U, 2U}) cluster.kill9(node);
  REQUIRE(eventually(
      15s, [&] { return cluster.status_of(0, 1) == "DN" && cluster.status_of(0, 2) == "DN"; }));
  cluster.launch(3);
  CHECK(eventually(20s, [&] {
    const std::string said = cluster.cli(0, {"status"}).err;
    return says(said, cluster.address(3) + " is to join, and waits for") &&
           (says(said, cluster.address(1)) || says(said, cluster.address(2)));
  }));
  CHECK(cluster.status_of(0, 3).empty());
  for (const std::size_t node : {1U, 2U}) cluster.launch(node);
  REQUIRE(cluster.wait_ready(3, 60s));
  CHECK(count_wrong(*cluster.client({3}, 20s, false), expected) == 0);
}
