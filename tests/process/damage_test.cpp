// A record that rots on the disk of one replica: a majority that counts it never goes backwards,
// and it is mended from the others without anti-entropy.
#include "tests/process/harness.h"
#include "tests/process/metrics.h"
#include "tests/process/run_damage.h"

using namespace parley;
using namespace parley::process_test;

namespace {

// What is written goes on to a run at once, and is read there.
constexpr const char* kNoMemory = "storage.memory_bytes=0";

// The copy leaves nothing in the journal, which would mend the record.
void rot_value(LocalCluster& cluster, std::size_t i, const std::string& value) {
  REQUIRE(cluster.cli(i, {"compact", "--data-dir", cluster.data_dir(i)}).exit_code == 0);
  rot_in_run(cluster.data_dir(i), value);
}

double mended_at(LocalCluster& cluster, std::size_t i) {
  return metric(http_get(cluster.address(i), 7402, "/metrics").body,
                "parley_damaged_records_total{result=\"mended\"}");
}

}  // namespace

TEST_CASE("damage: quorum reads keep the newest, and the record is mended by asking", "[damage]") {
  LocalClusterOptions options;
  options.nodes = 3;
  options.flags = {"--set", "repair.sync_interval=3600s", "--set", kNoMemory};
  PatientCluster cluster(options);
  REQUIRE(cluster.start());
  REQUIRE(cluster.cli(0, {"put", "k", "old", "-c", "all"}).exit_code == 0);
  REQUIRE(cluster.terminate(2) == 0);
  REQUIRE(cluster.wait_settled());
  REQUIRE(cluster.cli(0, {"put", "k", "new", "-c", "quorum"}).exit_code == 0);
  REQUIRE(cluster.cli(0, {"hints", "drop", "--target", cluster.address(2), "-y"}).exit_code == 0);
  REQUIRE(cluster.cli(1, {"hints", "drop", "--target", cluster.address(2), "-y"}).exit_code == 0);
  REQUIRE(cluster.terminate(0) == 0);
  REQUIRE(cluster.terminate(1) == 0);

  // The newest is on 0 and 1; on 0 it rots.
  rot_value(cluster, 0, "new");
  cluster.launch(0);
  cluster.launch(2);
  REQUIRE(cluster.wait_ready(0));
  REQUIRE(cluster.wait_ready(2));
  REQUIRE(cluster.wait_sees_up(0, {0, 2}));
  REQUIRE(cluster.wait_sees_up(2, {0, 2}));
  for (const std::size_t at : {std::size_t{0}, std::size_t{2}}) {
    const auto got = cli_json(cluster, at, {"get", "k", "-c", "quorum"});
    INFO(got.json.dump());
    CHECK(got.exit_code == 4);  // a majority cannot know, so it does not answer
  }
  // What the stale replica sends cannot make the damaged one count again.
  const auto put = cli_json(cluster, 2, {"put", "k", "beside", "--blind", "-c", "quorum"});
  CHECK(put.exit_code == 5);
  CHECK(cli_json(cluster, 0, {"get", "k", "-c", "quorum"}).exit_code == 4);
  CHECK(mended_at(cluster, 0) == 0);

  cluster.launch(1);
  REQUIRE(cluster.wait_ready(1));
  CHECK(eventually(60s, [&] { return mended_at(cluster, 0) == 1; }));
  REQUIRE(cluster.terminate(1) == 0);
  REQUIRE(cluster.wait_settled());
  const auto got = cli_json(cluster, 2, {"get", "k", "-c", "quorum"});
  INFO(got.json.dump());
  CHECK(got.json.at("found") == true);
  CHECK(values_of(got.json).contains("new"));
  CHECK_FALSE(values_of(got.json).contains("old"));
  CHECK(cluster.log(0).find("store.damaged") != std::string::npos);
}

TEST_CASE("damage: alone, a node says that the record is lost and takes the next write",
          "[damage]") {
  LocalClusterOptions options;
  options.nodes = 1;
  options.flags = {"--set", kNoMemory};
  PatientCluster cluster(options);
  REQUIRE(cluster.start());
  REQUIRE(cluster.cli(0, {"put", "k", "value"}).exit_code == 0);
  REQUIRE(cluster.terminate(0) == 0);
  rot_value(cluster, 0, "value");
  cluster.launch(0);
  REQUIRE(cluster.wait_ready(0));
  CHECK(cli_json(cluster, 0, {"get", "k"}).exit_code == 4);  // never "not found"
  CHECK(comes_to_log(cluster, 0, "damage.lost"));
  CHECK(cli_json(cluster, 0, {"get", "k"}).exit_code == 4);
  CHECK(cluster.cli(0, {"put", "k", "again", "--blind"}).exit_code == 0);
  CHECK(values_of(cli_json(cluster, 0, {"get", "k"}).json) == std::set<std::string>{"again"});
}
