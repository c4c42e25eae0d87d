// Read repair on real nodes, where neither hints nor anti-entropy can do its work.
#include "tests/process/expected.h"
#include "tests/process/harness.h"
#include "tests/process/metrics.h"

namespace parley::process_test {
namespace {

TEST_CASE("read repair: a read mends the stale replica of its key, and of no other") {
  LocalCluster cluster(
      {.nodes = 3, .flags = {"--allow-faults", "--set", "repair.sync_interval=1h"}});
  REQUIRE(cluster.start());
  // New members are compared once, whatever the interval is.
  for (const std::size_t i : {0U, 1U, 2U})
    REQUIRE(cluster.client({i}, 20s, false)->repair(true).ok());
  // The third node gets neither the writes nor the hints of the first. The second reaches both.
  REQUIRE(cluster.cli(0, {"fault", "partition", "1", "/", "3", "--timeout", "20s"}).exit_code == 0);
  const auto writer = cluster.client({0}, 20s, false), reader = cluster.client({1}, 20s, false);
  for (const char* key : {"read", "unread"})
    REQUIRE(writer->put(key, "value", write_at("quorum")).outcome == client::Outcome::Ok);
  REQUIRE(count_diverged(*reader, {"read", "unread"}) == 2);

  CHECK(count_wrong(*reader, {{"read", "value"}}, "all") == 0);
  CHECK(eventually(20s, [&] { return replicas_equal(*reader, "read"); }));
  CHECK(metric_of_all(cluster, "parley_read_repairs_total") >= 1);
  CHECK_FALSE(replicas_equal(*reader, "unread"));
}

}  // namespace
}  // namespace parley::process_test
