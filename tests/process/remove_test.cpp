// Nodes that are lost are removed by the others while clients are at work.
#include <csignal>

#include "tests/process/load.h"
#include "tests/process/own_cluster.h"
#include "tests/process/shrinking.h"

using namespace parley;
using namespace parley::process_test;

namespace {

struct Removing : Shrinking {
  explicit Removing(std::size_t count) : Shrinking(count, count) {}

  // For ever: the others know it, and its disk is gone.
  void lose(std::size_t node) {
    kill9(node);
    const std::size_t ask = node == 0 ? 1 : 0;
    REQUIRE(eventually(30s, [&] { return status_of(ask, node) == "DN"; }));
  }
  RunResult remove(std::size_t ask, std::size_t node, std::vector<std::string> more = {}) {
    more.insert(more.begin(), {"remove", address(node)});
    return cli(ask, std::move(more));
  }
};

}  // namespace

TEST_CASE("remove: five nodes lose one, and four own all", "[remove]") {
  Removing cluster(5);
  Expected expected;
  write_all(*cluster.client({0, 1, 2}, 20s), "before-", 2000, "value ", expected);
  check_refused(cluster.remove(0, 4), 1, "parley decommission " + cluster.address(4));
  check_refused(cluster.remove(0, 4, {"--yes"}), 1, "parley decommission " + cluster.address(4));
  cluster.lose(4);
  write_all(*cluster.client({0, 1, 2}, 20s), "amid-", 500, "value ", expected);

  const auto plan = cluster.remove(0, 4);
  INFO(plan.out << plan.err);
  CHECK(plan.exit_code == 0);
  CHECK(says(plan, "lost with its disk is what only " + cluster.address(4)));
  CHECK(says(plan, "parley remove --yes " + cluster.address(4)));
  const auto told = cli_json(cluster, 0, {"remove", cluster.address(4)}).json;
  CHECK(told.at("outcome") == "planned");
  CHECK(told.at("others").size() == 4);
  const std::string warning = cluster.address(4) + " must be stopped first";
  CHECK(says(plan, warning));
  CHECK(says(told.at("warning").get<std::string>(), warning));
  CHECK(told.at("must_be_stopped").at(0) == cluster.address(4));
  CHECK(says(cluster.cli(0, {"recover", cluster.address(4)}), warning));
  CHECK(says(cluster.cli(0, {"topology", "plan", "remove", cluster.address(4)}), warning));
  CHECK(cluster.status_of(0, 4) == "DN");

  Load load(cluster, {0, 1, 2, 3});
  const auto done = cluster.remove(1, 4, {"--yes"});
  CHECK(says(done.err, warning));
  CHECK(says(done.err, "lost with its disk is what only " + cluster.address(4)));
  INFO(done.err << cluster.log(0) << cluster.log(1));
  CHECK(done.exit_code == 0);
  CHECK(done.out == cluster.address(4) + " is removed from the cluster\n");
  CHECK(eventually(10s, [&] { return cluster.consists_of({0, 1, 2, 3}); }));
  const std::size_t then = load.done();
  REQUIRE(eventually(20s, [&] { return load.done() > then + 100; }));
  expected.merge(load.stop());
  INFO(load.why());
  CHECK(load.failed() == 0);
  CHECK(count_wrong(*cluster.client({1}, 20s, false), expected) == 0);
  const auto everybody = cluster.client({0, 1, 2, 3}, 20s);
  CHECK(eventually(30s, [&] { return hints_left(*everybody) == 0; }));
  CHECK(eventually(30s, [&] { return count_diverged(*everybody, keys_of(expected)) == 0; }));

  // It comes back after all.
  const std::size_t lines = cluster.log(4).size();
  cluster.launch(4);
  CHECK(cluster.process(4)->wait(15s) == 1);
  const std::string said = cluster.log(4).substr(lines);
  INFO(said);
  CHECK(says(said, "parleyd: this node was removed from its cluster while it was away"));
  CHECK(cluster.consists_of({0, 1, 2, 3}));
}

TEST_CASE("remove: others go on when the one that was told to is killed", "[remove]") {
  Removing cluster(5);
  Expected expected;
  write_all(*cluster.client({0, 1, 2}, 20s), "before-", 5000, "value ", expected);
  cluster.lose(4);
  cluster.lose(3);  // all other owners of the lost node's keys have to be there
  REQUIRE(cluster.remove(0, 4, {"--yes", "--no-wait"}).exit_code == 0);
  cluster.kill9(0);
  cluster.launch(3);
  REQUIRE(eventually(15s, [&] { return cluster.status_of(1, 0) == "DN"; }));
  CHECK(cluster.status_of(1, 4) == "DL");
  CHECK(says(cluster.remove(1, 4), "the keyspace 'default' waits for " + cluster.address(0)));
  const std::string err = cluster.data_dir(1) + ".err";
  local::Process watching({local::program_folder() + "/parley", "remove", cluster.address(4),
                           "--yes", "-e", cluster.client_endpoint(1)},
                          "", err);
  REQUIRE(eventually(10s, [&] { return says(local::read_file(err), cluster.address(0)); }));
  cluster.launch(0);
  REQUIRE(cluster.wait_ready(0, 60s));
  CHECK(watching.wait(60s) == 0);
  INFO(local::read_file(err));
  CHECK(eventually(30s, [&] { return cluster.consists_of({0, 1, 2, 3}); }));
  CHECK(count_wrong(*cluster.client({1}, 20s, false), expected) == 0);
}

TEST_CASE("remove: a node that comes back stays, and so does one that its operator keeps",
          "[remove]") {
  Removing cluster(5);
  Expected expected;
  write_all(*cluster.client({0, 1, 2}, 20s), "before-", 500, "value ", expected);
  cluster.lose(4);
  // Nobody can be without the third: so nothing ends before the test wants it.
  cluster.lose(3);
  REQUIRE(cluster.remove(0, 4, {"--yes", "--no-wait"}).exit_code == 0);
  REQUIRE(cluster.status_of(0, 4) == "DL");
  SECTION("it comes back") {
    cluster.launch(4);
    REQUIRE(cluster.wait_ready(4, 60s));
    CHECK(eventually(20s, [&] { return cluster.status_of(0, 4) == "UN"; }));
  }
  SECTION("its operator keeps it") {
    const auto kept = cluster.remove(1, 4, {"--abort"});
    CHECK(kept.out == cluster.address(4) + " stays in the cluster\n");
    CHECK(cluster.status_of(1, 4) == "DN");
    cluster.launch(4);
    REQUIRE(cluster.wait_ready(4, 60s));
  }
  cluster.launch(3);
  REQUIRE(cluster.wait_ready(3, 60s));
  CHECK(eventually(20s, [&] { return cluster.consists_of({0, 1, 2, 3, 4}); }));
  CHECK(count_wrong(*cluster.client({4}, 20s, false), expected) == 0);
}
