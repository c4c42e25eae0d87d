// Nodes that each founded a cluster of their own, and are then started with each other as seeds.
#include <algorithm>

#include "tests/catch.h"
#include "tests/unit/membership/test_cluster.h"

namespace parley::membership {
namespace {

struct Lines final : LogSink {
  bool wants(LogLevel) const override { return true; }
  void write(LogLevel, std::string_view, std::string_view event,
             const std::vector<LogField>& fields) override {
    all.emplace_back(event);
    for (const LogField& field : fields) all.back() += " " + field.value;
  }
  bool has(const std::string& part) const {
    return std::any_of(all.begin(), all.end(), [&](const std::string& line) {
      return line.find(part) != std::string::npos;
    });
  }
  std::vector<std::string> all;
};

// Each of them has been the only member of its own cluster, and is down.
struct Founders : TestCluster {
  explicit Founders(int count, std::uint64_t seed = 1) : TestCluster(count, seed) {
    for (auto& node : nodes) {
      REQUIRE(node->boot({}).ok());
      REQUIRE(world.run_until([&] { return node->up(); }, 1s));
      clusters.push_back(node->gossiper->view()->cluster);
      node->kill();
    }
  }
  std::vector<Endpoint> but(std::size_t self) const {
    std::vector<Endpoint> out = seeds(nodes.size());
    out.erase(out.begin() + static_cast<long>(self));
    return out;
  }
  void start(std::size_t i) { REQUIRE(nodes[i]->boot(but(i)).ok()); }
  // As whoever runs a node does it.
  bool run_until(const std::function<bool()>& done, Duration most) {
    for (const Instant end = world.now() + most; world.now() < end; world.run_for(10ms)) {
      for (std::size_t i = 0; i < nodes.size(); ++i) {
        if (!nodes[i]->restarts) continue;
        nodes[i]->kill();
        start(i);
      }
      if (done()) return true;
    }
    return false;
  }

  std::vector<ClusterId> clusters;
};

TEST_CASE("seeds: empty clusters that name each other become one", "[membership][cluster]") {
  for (const int count : {2, 3}) {
    for (std::uint64_t seed = 1; seed <= 20; ++seed) {
      Founders cluster(count, seed);
      // At once, within a round trip, and after the first has begun to serve.
      const std::uint64_t apart = std::vector<std::uint64_t>{1, 3'000'000, 2'500'000'000}[seed % 3];
      for (std::size_t i = 0; i < cluster.nodes.size(); ++i) {
        cluster.start(i);
        cluster.run_until([] { return false; }, Duration(cluster.random.below(apart)));
      }
      INFO(count << " nodes, seed " << seed);
      REQUIRE(cluster.run_until([&] { return cluster.whole(); }, 15s));
      const ClusterId one = cluster[0].gossiper->view()->cluster;
      CHECK(std::count(cluster.clusters.begin(), cluster.clusters.end(), one) == 1);
    }
  }
}

TEST_CASE("seeds: a node alone joins a seed that came late, once no write can be lost",
          "[membership][cluster]") {
  for (const bool wrote : {false, true}) {
    Founders cluster(2);
    Lines lines;
    cluster[0].log = Logger(lines, "membership");
    cluster.start(0);
    REQUIRE(cluster.world.run_until([&] { return cluster[0].up(); }, 3s));
    cluster[0].writes = true;
    REQUIRE(cluster[1].boot({}).ok());  // does not know the other
    REQUIRE(cluster.world.run_until([&] { return !cluster[0].gossiper->accepts_writes(); }, 5s));
    cluster.world.run_for(1s);
    CHECK_FALSE(cluster[0].restarts);
    cluster[0].writes = false;
    cluster[0].holds_data = wrote;
    if (wrote) {
      cluster.world.run_for(5s);
      CHECK(cluster[0].refused.empty());
      CHECK(cluster[0].up());
      CHECK(cluster[0].gossiper->accepts_writes());
      CHECK(lines.has("membership.seed_of_another_cluster 127.0.0.2:7401"));
      CHECK(lines.has("start with an empty --data-dir"));
    } else {
      REQUIRE(cluster.run_until([&] { return cluster.whole(); }, 5s));
      CHECK(cluster[0].gossiper->view()->cluster == cluster.clusters[1]);
    }
  }
}

TEST_CASE("seeds: a node alone pauses its writes only as long as it must",
          "[membership][cluster]") {
  Founders cluster(2);
  TestNode& alone = cluster[0];
  cluster.start(0);
  REQUIRE(cluster.world.run_until([&] { return alone.up(); }, 3s));
  alone.writes = true;
  REQUIRE(cluster[1].boot({}).ok());
  const auto accepts = [&] { return alone.gossiper->accepts_writes(); };
  const auto pauses = [&] { return !accepts(); };
  REQUIRE(cluster.world.run_until(pauses, 5s));
  SECTION("a write leaves data") {
    alone.writes = false;
    alone.holds_data = true;
    CHECK(cluster.world.run_until(accepts, 20ms));
    CHECK_FALSE(cluster.world.run_until(pauses, 30s));
  }
  SECTION("a write outlasts the pause, and the node restarts only in a later one") {
    cluster[1].kill();
    CHECK_FALSE(cluster.world.run_until(accepts, alone.options.join_lease() - 1ms));
    REQUIRE(cluster.world.run_until(accepts, 20ms));
    alone.writes = false;
    cluster.world.run_for(5s);
    CHECK(alone.refused.empty());
    REQUIRE(cluster[1].boot({}).ok());
    REQUIRE(cluster.world.run_until([&] { return alone.restarts; }, 5s));
    CHECK(pauses());
  }
}

TEST_CASE("seeds: a node with data gives way to no empty cluster of one", "[membership][cluster]") {
  Founders cluster(3);
  cluster[0].holds_data = true;
  const auto begin = [&] {
    cluster[0].kill();
    REQUIRE(cluster[0].boot({{cluster[1].address, 7401}}).ok());
    cluster.world.run_for(3s);
  };
  REQUIRE(cluster[1].boot({}).ok());
  begin();
  CHECK(cluster[0].up());
  CHECK(cluster[0].refused.empty());
  SECTION("but to one with data") { cluster[1].holds_data = true; }
  SECTION("but to one with two members") {
    cluster[2].keeper.kept.reset();
    REQUIRE(cluster[2].boot({{cluster[1].address, 7401}}).ok());
    REQUIRE(cluster.world.run_until([&] { return cluster[2].up(); }, 3s));
  }
  begin();
  CHECK(cluster[0].refused.find("in another cluster than this") != std::string::npos);
}

TEST_CASE("seeds: a node alone gives its cluster up once, before it serves (two seeds)",
          "[membership][cluster]") {
  Founders cluster(3);
  Lines lines;
  cluster[0].log = Logger(lines, "membership");
  SECTION("the first seed's cluster has another name, and the second seed is slow") {
    cluster[1].keeper.kept.reset();
    REQUIRE(cluster[1].boot({}, false, "another").ok());
    cluster.world.sites().set_link_delay(cluster[2].address, cluster[0].address, 100ms);
  }
  SECTION("both seeds have a cluster of this name") { REQUIRE(cluster[1].boot({}).ok()); }
  REQUIRE(cluster[2].boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return cluster[1].up() && cluster[2].up(); }, 3s));
  cluster.start(0);
  cluster.world.run_for(3s);
  CHECK_FALSE(cluster[0].restarts);
  CHECK(std::ranges::count_if(lines.all, [](const std::string& line) {
          return line.starts_with("cluster.given_up");
        }) == 1);
}

TEST_CASE("seeds: --found keeps the node's own cluster", "[membership][cluster]") {
  Founders cluster(2);
  Lines lines;
  cluster[0].log = Logger(lines, "membership");
  REQUIRE(cluster[1].boot({}).ok());
  REQUIRE(cluster[0].boot(cluster.but(0), true).ok());
  cluster.world.run_for(10s);
  REQUIRE(cluster[0].up());
  CHECK(cluster[0].gossiper->view()->cluster == cluster.clusters[0]);
  CHECK(lines.has("membership.seed_of_another_cluster 127.0.0.2:7401"));
  CHECK_FALSE(lines.has("cluster.given_up"));
}

TEST_CASE("seeds: a cluster of another name is none to give way to", "[membership][cluster]") {
  Founders cluster(2);
  cluster[1].keeper.kept.reset();
  REQUIRE(cluster[1].boot({}, false, "another").ok());
  cluster.start(0);
  cluster.world.run_for(10s);
  CHECK(cluster[0].up());
  CHECK(cluster[0].refused.empty());
}

TEST_CASE("seeds: a member that has just started is not taken for a node without a cluster",
          "[membership][cluster]") {
  TestCluster cluster(3);
  cluster.boot_all(1);
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
  for (auto& node : cluster.nodes) node->kill();
  // The first seed has lost its disk. The others are down, but for one that begins now.
  cluster[0].keeper.kept.reset();
  REQUIRE(cluster[1].boot({}).ok());
  REQUIRE(cluster[0].boot(cluster.seeds(2)).ok());
  cluster.world.run_for(5s);
  CHECK_FALSE(cluster[0].up());
}

}  // namespace
}  // namespace parley::membership
