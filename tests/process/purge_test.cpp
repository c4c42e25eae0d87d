// Real nodes erase their tombstones. Old disks are in purge_restore_test.cpp, and full ones in
// full_disk_test.cpp.
#include "tests/process/metrics.h"
#include "tests/process/purge_cluster.h"

namespace parley::process_test {
namespace {

TEST_CASE("purge: erases deleted and expired keys on all nodes, and they can be written again") {
  const std::string rule = GENERATE("siblings", "lww");
  PurgeCluster cluster({.nodes = 4, .flags = {kQuickPurge, "--conflict-rule", rule}});
  run_purge(cluster);  // so that none is due by itself for a while
  REQUIRE(cluster.cli(0, {"put", "later", "v", "--ttl", "1h"}).exit_code == 0);
  cluster.live["later"] = "v";
  REQUIRE(cluster.cli(0, {"put", "session", "v", "--ttl", "100ms", "-c", "all"}).exit_code == 0);
  REQUIRE(eventually(20s, [&] { return cluster.cli(0, {"get", "session"}).exit_code == 1; }));
  cluster.delete_doomed();
  wait_for_purge_age();

  run_purge(cluster, 3);
  CHECK(cluster.has_erased_doomed());
  CHECK(are_erased(*cluster.at(1), {"session"}));
  CHECK(metric_of_all(cluster, "parley_purged_records_total ") >=
        3 * static_cast<double>(cluster.doomed.size() + 1));
  CHECK(count_wrong(*cluster.at(1), cluster.live, "all") == 0);
  CHECK(cluster.purge_status().at("erased_to").is_string());

  cluster.write("doomed-", cluster.live);
  run_purge(cluster, 1);
  CHECK(count_wrong(*cluster.at(2), cluster.live, "all") == 0);
}

TEST_CASE("purge: keeps a tombstone that is younger than the longest purge.after") {
  PurgeCluster cluster({.nodes = 3, .node_flags = {{kQuickPurge}, {kQuickPurge}}});
  cluster.delete_doomed();
  wait_for_purge_age();
  run_purge(cluster);
  const Json copies = cli_json(cluster, 0, {"inspect", "doomed-0"}).json.at("replicas");
  REQUIRE(copies.size() == 3);
  for (const Json& copy : copies) CHECK(copy.at("tombstone") == true);
  CHECK(metric_of_all(cluster, "parley_purged_records_total ") == 0);
}

TEST_CASE("purge: runs by itself") {
  PurgeCluster cluster;
  cluster.delete_doomed();
  CHECK(eventually(60s, [&] { return cluster.has_erased_doomed(); }));
  CHECK(eventually(20s, [&] { return metric_of_all(cluster, "parley_purges_total ") > 0; }));
  CHECK(count_wrong(*cluster.at(0), cluster.live, "all") == 0);
}

TEST_CASE("purge: names a member that is down, and goes on when it is back (its hints are lost)") {
  PurgeCluster cluster;
  const std::string& down = cluster.address(2);
  const std::string named = "waits for " + down + ": it is down";
  cluster.kill9(2);
  REQUIRE(cluster.wait_settled());
  cluster.delete_doomed("quorum");
  wait_for_purge_age();
  for (const RunResult& result :
       {cluster.cli(0, {"purge"}), cluster.cli(0, {"purge", "--wait", "--timeout", "1s"})}) {
    INFO(result.err);
    CHECK(result.exit_code == 4);
    CHECK(says(result.err, named));
  }
  CHECK(says(cluster.cli(1, {"status"}).err, named));
  CHECK(cluster.purge_status().at("held_up_by") == down);
  CHECK(eventually(20s, [&] {
    return metric_of_all(cluster, "parley_purge_held_up_seconds_total{member=\"" + down) > 0;
  }));
  CHECK(metric_of_all(cluster, "parley_purged_records_total ") == 0);

  REQUIRE(cluster.at(0)->drop_hints("").ok());
  cluster.launch(2);
  REQUIRE(cluster.wait_ready(2));
  CHECK(eventually(60s, [&] { return cluster.has_erased_doomed(); }));
  CHECK(eventually(20s, [&] { return cluster.purge_status().at("held_up_by").is_null(); }));
  CHECK(count_wrong(*cluster.at(2), cluster.live, "all") == 0);
  CHECK_FALSE(says(cluster.log(2), "purge.old_disk"));
}

}  // namespace
}  // namespace parley::process_test
