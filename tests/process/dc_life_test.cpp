// The life of a data centre on real nodes, by the commands that an operator types.
#include <csignal>
#include <filesystem>

#include "tests/process/harness.h"
#include "tests/process/load.h"
#include "tests/process/sockets.h"

using namespace parley;
using namespace parley::process_test;

namespace {

using Words = std::vector<std::string>;
using Nodes = std::vector<std::size_t>;

constexpr int kKeys = 40;

// East runs and has keys. Each site has a parley-0, a parley-1 and a parley-2.
struct TwoSites {
  const Nodes east = {0, 1, 2}, west = {3, 4, 5};
  LocalCluster cluster{{.dcs = {{"east", 3}, {"west", 3}}, .wan = 20ms}};

  TwoSites() {
    for (std::size_t i = 0; i < cluster.size(); ++i)
      cluster.add_flags(i, {"--name", "parley-" + std::to_string(i % 3)});
    REQUIRE(cluster.start_nodes(east, 60s));
    put_keys(0, "first", "quorum");
  }

  void run(std::size_t at, const Words& words) {
    const RunResult result = cluster.cli(at, words);
    CAPTURE(words, result.out, result.err);
    REQUIRE(result.exit_code == 0);
  }
  void check_refused(std::size_t at, const Words& words, const std::string& cause) {
    const RunResult result = cluster.cli(at, words);
    CAPTURE(words, result.out, result.err);
    CHECK(result.exit_code != 0);
    CHECK(result.err.find(cause) != std::string::npos);
  }
  std::unique_ptr<client::Client> client(std::size_t at) const {
    return cluster.client({at}, 10s, false);
  }

  void add_west() {
    run(0, {"dc", "add", "west", "--first", "east"});
    REQUIRE(cluster.start_nodes(west, 60s));
    await_end({0, 1, 2, 3, 4, 5});
  }
  void fill_west() {
    run(0, {"keyspace", "alter", "default", "--rf", "east=3,west=3"});
    await_end({0, 1, 2, 3, 4, 5});
  }
  void await_end(const Nodes& nodes) const {
    for (const std::size_t i : nodes) {
      REQUIRE(eventually(60s, [asked = std::shared_ptr(client(i))] {
        const auto change = asked->ring_change();
        return change && change->kind == client::RingChangeKind::None;
      }));
    }
  }
  void kill(const Nodes& nodes) {
    for (const std::size_t i : nodes) cluster.kill9(i);
    REQUIRE(cluster.wait_settled(60s));
  }

  void put_keys(std::size_t at, const std::string& prefix, const std::string& level) const {
    const auto writer = client(at);
    for (int i = 0; i < kKeys; ++i)
      REQUIRE(writer->put(prefix + std::to_string(i), "v", {level}).outcome == client::Outcome::Ok);
  }
  void check_keys(std::size_t at, const std::string& prefix, const std::string& level) const {
    const auto reader = client(at);
    for (int i = 0; i < kKeys; ++i) REQUIRE(reader->get(prefix + std::to_string(i), {level}).found);
  }
  void check_increment(std::size_t at, const std::string& result) {
    const RunResult counted = cluster.cli(at, {"incr", "n", "--timeout", "10s"});
    CAPTURE(counted.err);
    CHECK(counted.out == result + "\n");
  }
};

// The node moves to a new address, as a pod does, and back.
void check_ready_elsewhere(LocalCluster& cluster, std::size_t i) {
  REQUIRE(cluster.terminate(i) == 0);
  const std::string address = cluster.address(i) + "0", &folder = cluster.data_dir(i);
  const local::NodeCommand command{local::program_folder() + "/parleyd", address, folder, "local"};
  local::Process moved(words_of(command), folder + ".moved.out", folder + ".moved.log");
  CHECK(eventually(30s, [&] { return http_get(address, 7402, "/readyz").status == 200; }));
  moved.signal(SIGTERM);
  REQUIRE(moved.wait(10s) == 0);
  cluster.launch(i);
  REQUIRE(cluster.wait_ready(i));
}

}  // namespace

TEST_CASE("centres: one is added, filled and made the home, and the first leaves (under load)",
          "[dc_life]") {
  TwoSites sites;
  LocalCluster& cluster = sites.cluster;
  sites.check_increment(0, "1");
  Load in_east(cluster.client(sites.east, 10s), "east");
  sites.add_west();
  sites.check_refused(3, {"get", "first0", "-c", "local_quorum"}, "west");
  sites.check_keys(3, "first", "quorum");
  sites.fill_west();
  sites.check_keys(3, "first", "local_quorum");

  sites.check_refused(0, {"decommission", "parley-0"}, "east/parley-0 or west/parley-0");
  const Json plan = cli_json(cluster, 0, {"decommission", "west/parley-0"}).json;
  CHECK(plan.at("address") == cluster.address(3));
  CHECK(plan.at("others").size() == 2);
  CHECK(plan.at("copies_after") == 2);

  sites.run(0, {"keyspace", "alter", "default", "--home", "west"});
  sites.await_end(sites.west);
  sites.check_increment(3, "2");
  const Expected written_in_east = in_east.stop();
  sites.put_keys(0, "local", "local_quorum");

  Load in_west(cluster.client(sites.west, 10s), "west");
  sites.run(3, {"dc", "remove", "east", "--yes"});
  for (const std::size_t i : sites.east) CHECK(cluster.process(i)->wait(30s) == 0);
  const Expected written_in_west = in_west.stop();
  for (Load* load : {&in_east, &in_west}) {
    INFO(load->why());
    CHECK(load->done() > 0);
    CHECK(load->failed() == 0);
  }
  CHECK(count_wrong(*sites.client(4), written_in_east, "quorum") == 0);
  CHECK(count_wrong(*sites.client(4), written_in_west, "quorum") == 0);
  sites.check_keys(5, "local", "local_quorum");
  sites.check_increment(4, "3");
}

TEST_CASE("centres: the other restarts alone, and takes over from a lost home", "[dc_loss]") {
  TwoSites sites;
  LocalCluster& cluster = sites.cluster;
  sites.check_increment(0, "1");
  sites.add_west();
  sites.fill_west();
  // Stopped processes are silent, as nodes behind a cut are.
  for (const std::size_t i : sites.east) cluster.stop(i);
  for (const std::size_t i : sites.west) cluster.kill9(i);
  for (const std::size_t i : sites.west) cluster.launch(i);
  for (const std::size_t i : sites.west) REQUIRE(cluster.wait_ready(i));
  sites.put_keys(3, "alone", "local_quorum");
  check_ready_elsewhere(cluster, 5);
  sites.kill(sites.east);

  const Words removal = {"dc", "remove", "east", "--home", "west", "--yes"};
  sites.check_refused(3, removal, "parley recover");
  sites.run(3, {"recover", "east/parley-0", "east/parley-1", "east/parley-2", "--yes"});
  sites.check_keys(4, "alone", "local_quorum");
  sites.check_refused(3, {"dc", "remove", "east", "--yes"}, "--home");
  sites.run(3, removal);
  sites.await_end(sites.west);
  sites.check_keys(5, "first", "quorum");
  sites.check_keys(5, "alone", "quorum");
  sites.check_increment(4, "2");

  sites.run(3, {"dc", "add", "east"});
  cluster.add_flags(1, {"--seed", cluster.address(3)});
  cluster.launch(1);
  CHECK(cluster.process(1)->wait(30s).value_or(0) != 0);
  CHECK(cluster.log(1).find("empty --data-dir") != std::string::npos);
  std::filesystem::remove_all(cluster.data_dir(1));
  cluster.launch(1);
  REQUIRE(cluster.wait_ready(1, 60s));
  sites.check_keys(1, "first", "quorum");
}

TEST_CASE("centres: the home serves on when a new one falls silent in its hand-over", "[dc_loss]") {
  TwoSites sites;
  LocalCluster& cluster = sites.cluster;
  sites.add_west();
  const auto admin = sites.client(0);
  const auto hands_over = [&admin] { return admin->endpoints("n").value().size() == 6; };
  Load load(cluster.client(sites.east, 10s), "east");
  // The delay makes the hand-over long enough to be caught. It also slows each step of the copy.
  for (const std::size_t i : sites.west)
    REQUIRE(sites.client(i)->inject_fault({.kind = "slow_disk", .delay_ms = 80}).ok());
  // No fault holds only that step, so a change that has got past it is undone and begun again.
  for (int attempts = 1;; ++attempts) {
    sites.run(0, {"keyspace", "alter", "default", "--rf", "east=3,west=3", "--no-wait"});
    REQUIRE(eventually(60s, hands_over));
    for (const std::size_t i : sites.west) cluster.stop(i);
    if (admin->ring_change().value().is_last) break;
    REQUIRE(attempts < 5);
    for (const std::size_t i : sites.west) cluster.resume(i);
    REQUIRE(cluster.wait_settled());
    sites.run(0, {"keyspace", "alter", "default", "--rf", "east=3,west=0"});
  }
  for (const char* level : {"quorum", "local_quorum", "one", "3"}) {
    CAPTURE(level);
    sites.put_keys(1, level, level);
    sites.check_keys(2, "first", level);
  }
  sites.check_increment(0, "1");
  sites.kill(sites.west);
  REQUIRE(admin->ring_change().value().is_last);

  sites.run(0, {"recover", "west/parley-0", "west/parley-1", "west/parley-2", "--yes"});
  sites.run(0, {"dc", "remove", "west", "--yes"});
  sites.await_end(sites.east);
  const Expected written = load.stop();
  INFO(load.why());
  CHECK(load.failed() == 0);
  CHECK(count_wrong(*admin, written, "all") == 0);
}

TEST_CASE("centres: a lost only copy comes from afar, and local changes go on in a cut",
          "[dc_loss]") {
  TwoSites sites;
  LocalCluster& cluster = sites.cluster;
  sites.add_west();
  sites.run(0, {"keyspace", "alter", "default", "--rf", "east=2,west=1"});
  sites.kill({5});
  sites.run(3, {"remove", "west/parley-2", "--yes"});
  sites.await_end({3, 4});
  sites.check_keys(3, "first", "local_quorum");

  for (const std::size_t i : {3U, 4U}) cluster.stop(i);
  sites.run(0, {"weight", "east/parley-1", "16", "--yes"});
  sites.run(0, {"keyspace", "alter", "default", "--rf", "east=3,west=1"});
  sites.check_keys(1, "first", "one");
}
