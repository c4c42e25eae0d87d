// Nodes get another share of the keys, or another rack, while clients are at work; and operators
// watch, take back and look back.
#include "tests/process/load.h"
#include "tests/process/own_cluster.h"
#include "tests/process/shrinking.h"

using namespace parley;
using namespace parley::process_test;

namespace {

struct Shifting : Shrinking {
  explicit Shifting(std::size_t count) : Shrinking(count, count) {}
  std::uint32_t vnodes(std::size_t node) { return row(node).tokens; }
  std::string rack(std::size_t node) { return row(node).rack; }
  Json topology(std::size_t ask, const std::string& verb) {
    return cli_json(*this, ask, {"topology", verb}).json;
  }

 private:
  client::StatusRow row(std::size_t node) {
    const auto status = client({node == 0 ? 1U : 0U}, 2s, false)->status();
    REQUIRE(status);
    for (const auto& one : status->nodes) {
      if (one.address == address(node)) return one;
    }
    return {};
  }
};

}  // namespace

TEST_CASE("shift: a node gets more keys, and then fewer, while clients go on at quorum",
          "[shift]") {
  Shifting cluster(5);
  Expected expected;
  write_all(*cluster.client({0, 1, 2}, 20s), "before-", 2000, "value ", expected);
  const auto plan = cluster.cli(0, {"weight", cluster.address(3), "128"});
  INFO(plan.out << plan.err);
  CHECK(plan.exit_code == 0);
  CHECK(says(plan, "parley weight --yes " + cluster.address(3) + " 128"));
  CHECK(cluster.vnodes(3) == 64);
  CHECK(cluster.topology(1, "status").at("kind") == "none");

  Load load(cluster, {0, 1, 2, 3, 4});
  for (const std::string vnodes : {"128", "24"}) {
    const std::size_t then = load.done();
    REQUIRE(eventually(20s, [&] { return load.done() > then + 100; }));
    const auto done = cluster.cli(1, {"weight", cluster.address(3), vnodes, "--yes"});
    INFO(done.err << cluster.log(3));
    CHECK(done.exit_code == 0);
    CHECK(done.out == cluster.address(3) + " has its new share of the keys\n");
    CHECK(std::to_string(cluster.vnodes(3)) == vnodes);
    CHECK(eventually(10s, [&] { return cluster.consists_of({0, 1, 2, 3, 4}); }));
  }
  const std::size_t then = load.done();
  REQUIRE(eventually(20s, [&] { return load.done() > then + 100; }));
  expected.merge(load.stop());
  INFO(load.why());
  CHECK(load.failed() == 0);
  for (const std::size_t node : {1U, 3U}) {
    CHECK(count_wrong(*cluster.client({node}, 20s, false), expected) == 0);
  }
  const auto everybody = cluster.client({0, 1, 2, 3, 4}, 20s);
  CHECK(eventually(30s, [&] { return count_diverged(*everybody, keys_of(expected)) == 0; }));

  const Json changes = cluster.topology(4, "history").at("changes");
  std::vector<std::uint32_t> weights;
  for (const Json& change : changes) {
    if (change.at("what") != "shifted") continue;
    CHECK(change.at("address") == cluster.address(3));
    weights.push_back(change.at("vnodes"));
  }
  CHECK(weights == std::vector<std::uint32_t>{128, 24});
  check_refused(cluster.cli(0, {"rack", cluster.address(3), "r2", "--yes"}), 1,
                "racks do not count in this cluster");
}

TEST_CASE("shift: a change is watched and taken back through any node, and outlives a crash",
          "[shift]") {
  Shifting cluster(5);
  Expected expected;
  write_all(*cluster.client({0, 1, 2}, 20s), "before-", 2000, "value ", expected);
  Load load(cluster, {0, 1, 2});
  cluster.hold_changes(4);
  REQUIRE(cluster.cli(0, {"weight", cluster.address(3), "128", "--yes", "--no-wait"}).exit_code ==
          0);
  REQUIRE(eventually(15s, [&] { return cluster.status_of(2, 4) == "DN"; }));
  REQUIRE(cluster.status_of(1, 3) == "UM");
  const Json status = cluster.topology(2, "status");
  CHECK(status.at("kind") == "shift");
  CHECK(status.at("address") == cluster.address(3));
  CHECK(status.at("can_be_taken_back") == true);
  CHECK(status.at("state").get<std::string>().find(cluster.address(4)) != std::string::npos);
  SECTION("it is taken back") {
    const auto back = cluster.cli(1, {"topology", "abort"});
    INFO(back.err);
    CHECK(back.out == cluster.address(3) + " stays as it was\n");
    CHECK(eventually(5s, [&] { return cluster.status_of(0, 3) == "UN"; }));
    CHECK(cluster.vnodes(3) == 64);
    check_refused(cluster.cli(1, {"topology", "abort"}), 1, "nothing changes at the moment");
    cluster.launch(4);
  }
  SECTION("the node that shifts is killed, and goes on when it starts") {
    cluster.kill9(3);
    cluster.launch(3);
    cluster.launch(4);
    REQUIRE(cluster.wait_ready(3, 60s));
    CHECK(eventually(60s, [&] { return cluster.vnodes(3) == 128; }));
  }
  REQUIRE(cluster.wait_ready(4, 60s));
  CHECK(eventually(20s, [&] { return cluster.consists_of({0, 1, 2, 3, 4}); }));
  expected.merge(load.stop());
  CHECK(count_wrong(*cluster.client({3}, 20s, false), expected) == 0);
}

TEST_CASE("shift: a node changes its rack while clients go on at quorum", "[shift]") {
  LocalClusterOptions options;
  options.nodes = 6;
  options.seeds = 3;
  for (std::size_t i = 0; i < options.nodes; ++i) {
    options.node_flags.push_back({"--rack", "r" + std::to_string(i % 3 + 1)});
  }
  LocalCluster cluster(options);
  REQUIRE(cluster.start());
  Expected expected;
  write_all(*cluster.client({0, 1, 2}, 20s), "before-", 2000, "value ", expected);
  Load load(cluster, {0, 1, 2, 3, 4, 5});
  const auto done = cluster.cli(1, {"rack", cluster.address(5), "r1", "--yes"});
  INFO(done.err << cluster.log(5));
  CHECK(done.exit_code == 0);
  CHECK(done.out == cluster.address(5) + " is in its new rack\n");
  expected.merge(load.stop());
  INFO(load.why());
  CHECK(load.failed() == 0);
  CHECK(count_wrong(*cluster.client({5}, 20s, false), expected) == 0);
  const Json status = cli_json(cluster, 0, {"status"}).json;
  for (const Json& row : status.at("nodes")) {
    const std::size_t node = cluster.index_of(row.at("address"));
    CHECK(row.at("rack") == (node == 5 ? "r1" : "r" + std::to_string(node % 3 + 1)));
  }
  const auto everybody = cluster.client({}, 20s);
  CHECK(eventually(30s, [&] { return count_diverged(*everybody, keys_of(expected)) == 0; }));
}

TEST_CASE("recover: two of five go on when three are lost for ever", "[remove]") {
  Shifting cluster(5);
  Expected expected;
  write_all(*cluster.client({0, 1, 2}, 20s), "before-", 500, "value ", expected);
  std::vector<std::string> lost;
  for (const std::size_t node : {2U, 3U, 4U}) {
    cluster.kill9(node);
    lost.push_back(cluster.address(node));
  }
  for (const std::size_t node : {2U, 3U, 4U}) {
    REQUIRE(eventually(30s, [&] { return cluster.status_of(0, node) == "DN"; }));
  }
  const auto ask = [&](const std::string& verb, std::vector<std::string> more) {
    more.insert(more.begin(), verb);
    more.insert(more.end(), lost.begin(), lost.end());
    return cluster.cli(0, more);
  };
  check_refused(ask("remove", {"--yes"}), 1, "are no majority");
  const auto plan = ask("recover", {});
  INFO(plan.err);
  CHECK(says(plan, "no copy of them is left"));
  CHECK(says(plan, "parley recover --yes " + lost[0] + " " + lost[1]));
  const auto done = ask("recover", {"--yes"});
  INFO(done.err << cluster.log(0));
  CHECK(done.exit_code == 0);
  CHECK(eventually(10s, [&] { return cluster.consists_of({0, 1}); }));
  // Each key is served again. What had a copy on one of the two is there.
  const auto client = cluster.client({0, 1}, 20s);
  std::size_t there = 0;
  for (const auto& [key, value] : expected) {
    const auto got = client->get(key, read_at("quorum"));
    const bool has_it = got.values.size() == 1 && got.values[0].value == value;
    CHECK((has_it || (got.values.empty() && !got.error)));
    there += has_it ? 1 : 0;
  }
  CHECK(there > expected.size() * 8 / 10);  // a tenth had all copies on the other three
  write_all(*client, "after-", 100, "value ", expected);
}
