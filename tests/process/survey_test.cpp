// A node that serves before it has read all its keys, with real threads and disks.
#include "tests/process/harness.h"
#include "tests/process/metrics.h"

using namespace parley;
using namespace parley::process_test;

TEST_CASE("survey: a killed node answers at once, and is repaired once it has read its keys",
          "[survey]") {
  constexpr int kKeys = 6000;  // more than the start reads in any case
  LocalCluster cluster(
      {.nodes = 3,
       .flags = {"--set", "storage.memory_bytes=0", "--set", "storage.survey_wait=0s"}});
  REQUIRE(cluster.start());
  std::string lines;
  for (int i = 0; i < kKeys; ++i) {
    lines += Json{{"key", "k" + std::to_string(i)}, {"value", "old"}}.dump() + "\n";
  }
  REQUIRE(cluster.cli(0, {"import", "-", "-c", "all"}, lines).exit_code == 0);

  cluster.kill9(2);
  REQUIRE(cluster.wait_settled());
  REQUIRE(cluster.cli(0, {"put", "k7", "new"}).exit_code == 0);
  for (const std::size_t i : {0U, 1U})
    REQUIRE(cluster.cli(i, {"hints", "drop", "-y"}).exit_code == 0);
  cluster.launch(2);
  REQUIRE(cluster.wait_ready(2));
  CHECK(cluster.log(2).find("store.survey_goes_on") != std::string::npos);
  const auto client = cluster.client({2}, 10s, false);
  client::ReadOptions one;
  one.level = "one";
  for (int i = 0; i < kKeys; i += 100) CHECK(client->get("k" + std::to_string(i), one).found);

  REQUIRE(
      eventually(30s, [&] { return metric_of_all(cluster, "parley_store_surveyed_ratio") == 3; }));
  CHECK(eventually(30s, [&] { return replicas_equal(*client, "k7"); }));
  CHECK(cluster.log(2).find("store.surveyed") != std::string::npos);
}
