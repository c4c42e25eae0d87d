// `parley doctor` names very large and very hot partitions.
#include "tests/process/doctor.h"
#include "tests/process/expected.h"
#include "tests/process/secured_cluster.h"

namespace parley::process_test {
namespace {

TEST_CASE("doctor: it names a large partition of another node (also after a restart)") {
  LocalCluster cluster({.nodes = 2, .flags = {"--set=replication.large_partition_rows=1000"}});
  REQUIRE(cluster.start());
  const auto db = cluster.client({}, 60s);
  REQUIRE(db->create_keyspace("chat", {.replication_factor = 1, .separator = "/"}).ok());
  Expected rows;
  write_all(*db, "ann/", 1000, "v", rows, "chat");
  write_all(*db, "bob/", 999, "v", rows, "chat");
  const std::size_t owner = cluster.index_of(db->endpoints("ann/", "chat").value().at(0).address);
  for (const bool is_restarted : {false, true}) {
    if (is_restarted) {
      REQUIRE(cluster.terminate(owner) == 0);
      REQUIRE(cluster.cli(owner, {"compact", "--data-dir", cluster.data_dir(owner)}).exit_code ==
              0);
      cluster.launch(owner);
      REQUIRE(cluster.wait_ready(owner));
    }
    const Json found = await_verdict(cluster, 1 - owner, "warning node_loss partition_large").at(1);
    INFO(found);
    CHECK(says(found.at("summary"), "'ann' in 'chat' has 1000 rows"));
    CHECK(!says(found.at("summary"), "bob"));
    CHECK(found.at("nodes") == Json::array({cluster.address(owner)}));
  }
  REQUIRE(db->truncate_keyspace("chat").ok());
  await_verdict(cluster, 1 - owner, "warning node_loss");
}

TEST_CASE("doctor: it names hot partitions, but only to those who may read them", "[security]") {
  if (!has_tool("curl --version")) return;
  SecuredCluster cluster(1, {"--set=replication.hot_partition_rate=2"});
  cluster.start();
  cluster.ok("operator keyspace create chat --separator /");
  cluster.add_user("monitor", "--observe --read default");
  const auto app = cluster.client(0, cluster.add_user("app", "--observe --write chat"));
  app->put("cold/1", "v", write_at("one", "chat"));
  for (int i = 0; i < 40; ++i) {  // half of them lie in one window
    app->put("by-put/" + std::to_string(i), "v", write_at("one", "chat"));
    app->get("by-get/" + std::to_string(i), read_at("one", "chat"));
    app->range({"by-range/"}, read_at("one", "chat"));
    app->increment("by-command/n", 1, write_at("quorum", "chat"));
  }
  const std::string named = cluster.sh("as app doctor").out;
  INFO(named);
  for (const char* name : {"'by-put'", "'by-get'", "'by-range'", "'by-command'"})
    CHECK(says(named, name));
  CHECK(!says(named, "cold"));
  CHECK(!says(named, "1 more"));
  for (const char* command :
       {"as monitor doctor -o json",
        "curl -sS --cacert ca.pem -u monitor:$(cat monitor.pw) https://$N0:7402/api/v1/cluster"}) {
    const RunResult hidden = cluster.sh(command);
    INFO(hidden.out << hidden.err);
    CHECK(says(hidden.out, "the partition with the token"));
    CHECK(!says(hidden.out, "by-"));
  }
}

}  // namespace
}  // namespace parley::process_test
