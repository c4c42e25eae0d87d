// Whether replicas are spread over racks is said when a cluster is founded, and a node's rack is
// then its own for good.
#include "membership/membership_codec.h"
#include "tests/catch.h"
#include "tests/unit/membership/test_cluster.h"

namespace parley::membership {
namespace {

struct Lines final : LogSink {
  bool wants(LogLevel) const override { return true; }
  void write(LogLevel, std::string_view, std::string_view event,
             const std::vector<LogField>& fields) override {
    events += std::string(event);
    for (const LogField& field : fields)
      events += " " + std::string(field.name) + "=" + field.value;
    events += "\n";
  }
  std::string events;
};

// The first node founds the cluster.
void form(TestCluster& cluster, const std::vector<std::string>& racks) {
  for (std::size_t i = 0; i < racks.size(); ++i) cluster[i].rack = racks[i];
  cluster.boot_all(1);
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
}

const NodeRecord& record_of(TestCluster& cluster, std::size_t i) {
  return cluster[0].gossiper->view()->find(cluster[i].id)->record;
}

TEST_CASE("racks: replicas are spread if the first node has a rack", "[membership][cluster]") {
  const bool spreads = GENERATE(true, false);
  TestCluster cluster(4);
  form(cluster, {spreads ? "r1" : "default", "r2", "r3", "default"});
  for (const auto& node : cluster.nodes) CHECK(node->gossiper->view()->ring->spreads() == spreads);
  for (std::size_t i = 0; i < 4; ++i) {
    CHECK(record_of(cluster, i).ring.spreads == spreads);
    CHECK(record_of(cluster, i).ring.rack == cluster[i].rack);
  }
}

TEST_CASE("racks: a node that starts again with another rack keeps the one that counts",
          "[membership][cluster]") {
  const bool spreads = GENERATE(true, false);
  Lines lines;
  TestCluster cluster(3);
  form(cluster, {spreads ? "r1" : "default", "r2", "r3"});
  const auto ring = cluster[0].gossiper->view()->ring->digest();
  cluster[1].kill();
  cluster[1].rack = "other";
  cluster[1].log = Logger(lines, "membership");
  REQUIRE(cluster[1].boot(cluster.seeds(1)).ok());
  REQUIRE(cluster.world.run_until(
      [&] { return cluster.whole() && record_of(cluster, 1).generation == 2; }, 5s));
  CHECK(record_of(cluster, 1).rack == (spreads ? "r2" : "other"));
  // A layout keeps the node's place as it is, even where the rack in it means nothing.
  CHECK(record_of(cluster, 1).ring.rack == "r2");
  CHECK(cluster[0].gossiper->view()->ring->digest() == ring);
  const bool warned = lines.events.find("membership.rack_stays is=r2 asked=other\n") != Bytes::npos;
  CHECK(warned == spreads);
}

TEST_CASE("racks: whoever takes a lost node's place stands in its rack", "[membership][cluster]") {
  TestCluster cluster(3);
  form(cluster, {"r1", "r2", "r3"});
  const auto ring = cluster[0].gossiper->view()->ring->digest();
  cluster[1].kill();
  REQUIRE(
      cluster.world.run_until([&] { return cluster.all_see(cluster[1], Liveness::Dead); }, 10s));
  const NodeId member = cluster[1].id;
  cluster[1].keeper.kept.reset();
  cluster[1].id.octets[7] = 99;
  cluster[1].generation = 0;
  cluster[1].rack = "r3";
  REQUIRE(cluster[1].boot(cluster.seeds(1)).ok());
  REQUIRE(cluster.world.run_until([&] { return !cluster[1].refused.empty(); }, 5s));
  REQUIRE(cluster[1].becomes == member);
  cluster[1].begin_again(cluster.seeds(1));
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 10s));
  CHECK(record_of(cluster, 1).rack == "r2");
  CHECK(cluster[0].gossiper->view()->ring->digest() == ring);
}

TEST_CASE("racks: a node that gives its own cluster up stands where it says",
          "[membership][cluster]") {
  TestCluster cluster(2);
  cluster[0].rack = cluster[1].rack = "r1";
  REQUIRE(cluster[0].boot({}).ok());
  REQUIRE(cluster[1].boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return cluster[0].up() && cluster[1].up(); }, 1s));
  cluster[1].kill();
  cluster[1].rack = "r2";
  REQUIRE(cluster[1].boot(cluster.seeds(1)).ok());
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 10s));
  CHECK(record_of(cluster, 1).ring.rack == "r2");
  CHECK(record_of(cluster, 1).rack == "r2");
}

}  // namespace
}  // namespace parley::membership
