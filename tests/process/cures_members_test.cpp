// The cures of absent members and of changes, run as the doctor prints them.
#include <filesystem>

#include "tests/process/cured_cluster.h"
#include "tests/process/machines.h"

namespace parley::process_test {
namespace {

TEST_CASE("cures: a node with a wrong seed points to the others") {
  CuredCluster cluster({.nodes = 1});
  LocalCluster stray({.nodes = 2});
  stray.launch(1);
  Cure cure(stray, 1, "no_cluster");
  CHECK(says(http_get(stray.address(1), 7402, "/metrics").body, "\nparley_ready 0"));
  CHECK(says(cure.run("doctor", {.fill = {{"ADDRESS", cluster.address(0)}}}), "1 of 1 members up"));
  stray.launch(0);
  cure.await_gone();
}

TEST_CASE("cures: lost machines are removed, or given up without a majority (with --nodes)") {
  Machines cluster(3);
  cluster.boot_all({1, 2, 2});
  cluster.ok({"put", "k", "v", "-c", "all", "--timeout", "30s"});
  cluster.kill9(2);
  Cure down(cluster, 0, "member_down", "c is down");
  CHECK(says(down.run("remove"), "to begin"));
  down.run("remove", {.options = "--yes"});
  down.await_gone();

  cluster.kill9(1);
  Cure majority(cluster, 0, "majority_down", "`parley recover b`");
  check_omits(cluster.cli(0, {"doctor"}).out, {"parley remove"});
  CHECK(says(majority.run("recover"), "to begin"));
  majority.run("recover", {.options = "--yes"});
  majority.await_gone();
}

TEST_CASE("cures: nodes that recover has named stay stopped (a full disk holds the removal)") {
  CuredCluster cluster({.nodes = 4});
  Expected keys;
  write_all(*cluster.client({0}, 30s), "k", 100, "v", keys);
  const auto reserve = std::min<std::uint64_t>(
      2 * std::filesystem::space(cluster.data_dir(1)).available, 1024 * 1024_MiB);
  cluster.restart_with(1, {"--set=storage.min_free_bytes=" + std::to_string(reserve)});
  REQUIRE(cluster.wait_settled(60s));
  cluster.lose({2, 3});
  Cure majority(cluster, 0, "majority_down");
  CHECK(cluster.gauge_of("majority_down") == 1);
  CHECK(cluster.gauge_of("keys_unavailable") == 1);
  majority.run("recover", {.options = "--yes --no-wait"});
  majority.await_gone();
  CHECK(cluster.gauge_of("majority_down") == 0);

  Cure down(cluster, 0, "member_down", "Keep it stopped");
  check_omits(cluster.diagnosis(), {"Bring", "Start", "abort`"});
  CHECK(says(down.run("topology status"), cluster.address(2)));
  cluster.restart_with(1, {});
  down.await_gone();
  CHECK(cluster.gauge_of("keys_unavailable") == 0);
}

TEST_CASE("cures: a rebuild waits for a member that is down") {
  CuredCluster cluster({.nodes = 5});
  cluster.type("put k v -c all");
  cluster.lose({3, 4});
  std::filesystem::remove_all(cluster.data_dir(4));
  cluster.add_flags(4, {"--replace", cluster.address(4)});
  cluster.launch(4);
  Cure cure(cluster, 0, "member_not_ready", "Start " + cluster.address(3));
  CHECK(says(cure.run("info"), cluster.data_dir(4)));
  cluster.launch(3);
  cure.await_gone();
}

TEST_CASE("cures: a change that waits is aborted, but only with a majority") {
  CuredCluster cluster({.nodes = 4}, 1);
  cluster.type("keyspace create cache --rf 1");
  cluster.type("put k v");
  cluster.lose({2});
  cluster.type("keyspace alter cache --rf 3 --no-wait");
  cluster.lose({1});
  const std::string minority = cluster.diagnosis();
  CHECK(says(minority, "change_waits"));
  check_omits(minority, {"topology abort"});
  cluster.launch(1);
  REQUIRE(cluster.wait_ready(1, 60s));
  Cure change(cluster, 0, "change_waits", "topology abort");
  change.run("topology abort");
  change.await_gone();

  cluster.type("keyspace alter cache --rf 3 --no-wait");
  cluster.launch(3);
  Cure join(cluster, 0, "join_waits", "Start " + cluster.address(2));
  CHECK(says(join.run("topology status"), "cache"));
  cluster.launch(2);
  join.await_gone();
}

TEST_CASE("cures: a change that runs is watched to its end") {
  CuredCluster cluster({.nodes = 3, .flags = {"--allow-faults"}});
  cluster.type("keyspace create cache --rf 1");
  Expected keys;
  write_all(*cluster.client({0}, 30s), "k", 50, "v", keys, "cache");
  cluster.type("fault slow-disk " + cluster.address(2) + " 5s");
  cluster.type("keyspace alter cache --rf 3 --no-wait");
  Cure cure(cluster, 0, "change_running");
  CHECK(says(cure.run("topology status"), "cache"));
  cluster.type("fault heal");
  cure.await_gone();
}

}  // namespace
}  // namespace parley::process_test
