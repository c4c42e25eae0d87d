// Whole nodes whose clocks are or were wrong, which must destroy nothing.
#include "tests/sim/cases/dc_cluster.h"

namespace parley::sim {
namespace {

// East is the home and the smaller centre. The keyspace keeps siblings.
struct CutOffHome : DcCluster {
  CutOffHome() : DcCluster({"AB", "CDE"}, {"east"}, {}, false) { write_level = "all"; }

  void restart_in_cut(Duration skew) {
    part("AB", "CDE");
    kill("AB");
    set_clocks("AB", skew);
    start("AB");
    pass(30s);
  }
  bool run(const Command& command) {
    return !door('A').apply("key", {command}, {}, "local_quorum").error;
  }
};

TEST_CASE("cut-off centre: its own time hides a value but does not drop it") {
  const bool is_crdt = GENERATE(false, true);
  CAPTURE(is_crdt);
  CutOffHome cluster;
  REQUIRE(cluster.run({is_crdt ? "ADD" : "INCRBY", "100"}));
  REQUIRE(cluster.touch('A', "key", Expiry::after(1h)));
  cluster.restart_in_cut(2h);
  REQUIRE(cluster.read('A', "key", "quorum") == "nothing");
  if (is_crdt) REQUIRE(cluster.run({"ADD", "1"}));
  cluster.set_clocks("AB", 0s);
  cluster.heal();
  cluster.pass(30s);
  CHECK(cluster.read('C', "key", "all") == (is_crdt ? "101" : "100"));
}

TEST_CASE("cut-off centre: its leases end on time (restarted in the cut)") {
  CutOffHome cluster;
  cluster.restart_in_cut(0s);
  REQUIRE(cluster.run({"LOCK", "first", "3000"}));
  CHECK_FALSE(cluster.run({"LOCK", "second", "3000"}));
  cluster.pass(4s);
  CHECK(cluster.run({"LOCK", "second", "3000"}));
}

TEST_CASE("cut-off centre: an expired serial value stays expired (the others had agreed)") {
  CutOffHome cluster;
  REQUIRE(cluster.run({"INCRBY", "100"}));
  REQUIRE(cluster.touch('A', "key", Expiry::after(30s)));
  cluster.part("AB", "CDE");
  cluster.pass(30s);
  REQUIRE(cluster.read('A', "key", "quorum") == "nothing");
  cluster.set_clocks("AB", -3s);
  CHECK(cluster.read('B', "key", "quorum") == "nothing");
}

// A client is connected to the Redis port of C.
struct RedisCluster : DirectedCluster {
  RedisCluster() : DirectedCluster("ABC", 3, configure) {
    REQUIRE(write('A', "key", "all", "value"));
    runtime::Network& network = world().node("127.0.9.1").network();
    network.connect("", {address('C'), 7403}, 1s,
                    [this](auto made) { connection = std::move(made.value()); });
    pass(1s);
  }
  static void configure(SimProcess& node) {
    node.config().redis_port = 7403;
    node.config().redis_compat = true;
    REQUIRE(node.config().set_option("membership.trash_time", "60s").ok());
  }
  void skew(char node, Duration by) { (*this)[node].host().loop().set_wall_skew(by); }

  std::unique_ptr<runtime::Connection> connection;
};

TEST_CASE("late clock: what FLUSHDB removes stays in the trash for the full time") {
  RedisCluster cluster;
  cluster.skew('C', -1h);
  cluster.pass(4s);
  cluster.connection->send("FLUSHDB\r\n");
  cluster.pass(30s);
  CHECK(std::ranges::any_of(cluster['A'].layout()->keyspaces,
                            &membership::KeyspaceRecord::is_dropped));
}

TEST_CASE("early clock: a transaction deletes a key only if its date has passed for the cluster") {
  const std::string command = GENERATE("PEXPIREAT key ", "SET key value PXAT ");
  const Duration ttl = GENERATE(10min, -10min);
  CAPTURE(command, ttl > 0s);
  RedisCluster cluster;
  cluster.skew('C', 1h);
  cluster.pass(10s);
  const std::int64_t date = cluster['A'].host().loop().wall().millis + to_millis(ttl);
  cluster.connection->send("MULTI\r\n" + command + std::to_string(date) +
                           "\r\nSET other 1\r\nEXEC\r\n");
  cluster.pass(10s);
  CHECK(cluster.read('A', "key", "all") == (ttl > 0s ? "value" : "nothing"));
}

TEST_CASE("clocks ahead: a caller's op-id is forgotten only if a purge passes its ten minutes") {
  const Duration jump = GENERATE(9min, 11min);
  TimedKeys cluster("ABC", 3, false, {{"purge.after", "1s"}});
  const auto increment = [&] { return cluster.door('A').apply("key", {{"INCR"}}, OpId{{1}}); };
  REQUIRE_FALSE(increment().error);
  REQUIRE_FALSE(cluster.door('A').apply("key", {{"DELETE"}}).error);
  REQUIRE(cluster.put('A', "purged", "value", Expiry::after(1s)));
  cluster.set_clocks("ABC", jump);
  REQUIRE(cluster.comes_true([&] { return cluster.total("ABC", "purged_records_total") >= 3; }));
  cluster.pass(2s);
  REQUIRE_FALSE(increment().error);
  CHECK(cluster.read('B', "key", "quorum") == (jump < 10min ? "nothing" : "1"));
}

// The mark of its last purge is an hour ahead of all clocks.
struct SetBackCluster : TimedKeys {
  SetBackCluster() : TimedKeys("ABC", 3, false, {{"purge.after", "1s"}}) {
    set_clocks("ABC", 1h);
    pass(5s);
    REQUIRE(put('A', "purged", "value", Expiry::after(1s)));
    REQUIRE(comes_true([this] { return total("ABC", "purged_records_total") == 3; }));
    set_clocks("ABC", 0s);
    pass(5s);
  }
  bool run(const Command& command) { return !door('A').apply("key", {command}).error; }
};

TEST_CASE("clocks set back: a value lives until its expiry (before the mark of a purge)") {
  const std::string command = GENERATE("ADD", "INCRBY");
  CAPTURE(command);
  SetBackCluster cluster;
  REQUIRE(cluster.run({command, "100"}));
  REQUIRE(cluster.touch('A', "key", Expiry::at({cluster['A'].wall().millis + 10'000})));
  REQUIRE(cluster.run({command, "1"}));
  cluster.pass(5s);
  CHECK(cluster.read('B', "key", "serial") == "101");
  cluster.pass(6s);
  CHECK(cluster.read('B', "key", "serial") == "nothing");
}

TEST_CASE("clocks set back: a lease ends on time") {
  SetBackCluster cluster;
  REQUIRE(cluster.run({"LOCK", "first", "3000"}));
  CHECK_FALSE(cluster.run({"LOCK", "second", "3000"}));
  cluster.pass(4s);
  CHECK(cluster.run({"LOCK", "second", "3000"}));
}

TEST_CASE("clocks set back: a batch is taken, and its TTL counts from the true time") {
  SetBackCluster cluster;
  REQUIRE(cluster.batch('A', {{{}, "key", "value", Expiry::after(10s)}, {{}, "other", "value"}}));
  cluster.pass(5s);
  CHECK(cluster.read('B', "key", "quorum") == "value");
  cluster.pass(6s);
  CHECK(cluster.read('B', "key", "quorum") == "nothing");
}

TEST_CASE("clocks set back: a new counter is not purged (the keyspace has a TTL)") {
  SetBackCluster cluster;
  const auto edit = [](auto& layout) {
    return alter_keyspace(layout, "default", {.ttl_ms = 60'000});
  };
  REQUIRE(cluster.propose('A', edit).ok());
  cluster.pass(1s);
  REQUIRE(cluster.run({"ADD", "100"}));
  cluster.pass(10s);
  REQUIRE(cluster.run({"ADD", "1"}));
  CHECK(cluster.read('B', "key", "all") == "101");
}

TEST_CASE("clocks set back: a seed does it behind a purge, amid CRDTs that expire") {
  RunOptions options;
  options.span = 40s;
  options.mode = Mode::Safety;
  options.features = only_features({Feature::Purges, Feature::Eventual});
  options.rule = membership::ConflictRule::Siblings;
  options.nodes = 3;
  options.clients = 1;
  options.faults = {Fault::ClockBack};
  options.pause = 1s;
  const RunReport report = run_seed(options);
  for (const Violation& one : report.violations) FAIL_CHECK(one.rule << ": " << one.key);
  CHECK(std::ranges::any_of(
      report.story, [](const Told& one) { return one.what.ends_with("set back behind a purge"); }));
}

}  // namespace
}  // namespace parley::sim
