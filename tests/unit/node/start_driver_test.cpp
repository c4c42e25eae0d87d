// A start with real comparisons between three nodes, and a disk that may be full.
#include "node/start/start_driver.h"

#include "tests/catch.h"
#include "tests/unit/api/fixed_gossiper.h"
#include "tests/unit/repair/repair_cluster.h"

namespace parley::node {
namespace {

using State = StartMachine::State;

constexpr Duration kTakeover = 60s;

class MovedGossiper final : public api::FixedGossiper {
 public:
  std::optional<Endpoint> previous_address() const override { return Endpoint{"127.0.0.9", 7401}; }
  bool may_run_twice() const override { return has_moved; }
  void begin_serving() override { ++times_served; }
  bool has_moved = false;
  int times_served = 0;
};

// It has only what a start uses.
class Epochs final : public replication::Replication {
 public:
  Epochs(runtime::Loop& loop, replication::Replica& replica) : loop_(loop), replica_(replica) {}
  replication::Replica& replica() override { return replica_; }
  replication::HintLog& hints() override { PARLEY_UNREACHABLE(); }
  replication::Timekeeper& time() override { PARLEY_UNREACHABLE(); }
  replication::Sweeper& sweeper() override { PARLEY_UNREACHABLE(); }
  replication::Coordinator& coordinator() override { PARLEY_UNREACHABLE(); }
  replication::NodeLatencies latencies() const override { PARLEY_UNREACHABLE(); }
  runtime::Pacer& pacer() override { PARLEY_UNREACHABLE(); }
  void observe(replication::DivergenceObserver*) override {}
  void trust_earlier_boots() override { are_continued = true; }
  void forget_earlier_boots() override { are_abandoned = true; }
  void when_ready(std::function<void()> ready) override { loop_.post(std::move(ready)); }
  bool are_continued = false, are_abandoned = false;

 private:
  runtime::Loop& loop_;
  replication::Replica& replica_;
};

class EventNames final : public LogSink {
 public:
  bool wants(LogLevel) const override { return true; }
  void write(LogLevel, std::string_view, std::string_view event,
             const std::vector<LogField>&) override {
    names.emplace(event);
  }
  std::multiset<std::string> names;
};

struct Starting {
  void start() {
    cluster.build(0);
    cluster.start(1);
    cluster.start(2);
    events.restart = [this](const Error&) { ++restarts; };
    const auto open_ports = [this]() -> Result<StartDriver::Parts> {
      return StartDriver::Parts{gossiper, epochs, *cluster.nodes[0].repair};
    };
    driver.emplace(StartDriver::World{config, events, cluster.loop(0), store(), seeds, random,
                                      Logger(logged, "api"), open_ports, [] {}});
    driver->start();
    REQUIRE(cluster.world.run_until([this] { return state() == State::NoView; }, 1s));
    gossiper.shown = cluster.nodes[0].view;
    driver->view_changed(gossiper.shown);
  }
  void start_rebuild() {
    save_rebuild_mark(store(), 3, [](const Status&) {});
    cluster.world.run_for(1ms);
    start();
  }
  repair::test::MemoryStore& store(std::size_t node = 0) { return *cluster.nodes[node].store; }
  State state() const { return driver->machine().state(); }
  bool says(std::string_view text) const {
    const auto reason = wait_reason(driver->machine(), driver->wait_details());
    return reason && reason->find(text) != std::string::npos;
  }
  int mark() { return store().named("rebuild").value().at(1); }
  bool serves_within(Duration limit) {
    return cluster.soon([this] { return state() == State::Serving; }, limit);
  }

  repair::test::Cluster cluster{3};
  NodeConfig config;
  NodeEvents events;
  Random random{1};
  EventNames logged;
  SeedBook seeds{{}, {}, nullptr, [] { return false; }, cluster.loop(0), Logger()};
  MovedGossiper gossiper;
  Epochs epochs{cluster.loop(0), *cluster.nodes[0].replica};
  int restarts = 0;
  std::optional<StartDriver> driver;
};

TEST_CASE("start driver: a node serves with all that the other replicas have", "[api][start]") {
  Starting node;
  node.store(1).put("one", "b");
  node.store(2).put("two", "c");
  node.gossiper.has_moved = GENERATE(false, true);
  node.gossiper.has_moved ? node.start() : node.start_rebuild();
  CHECK(node.state() == (node.gossiper.has_moved ? State::MayRunTwice : State::Rebuilding));
  REQUIRE(node.serves_within(2s));
  CHECK(node.store().value("one") == "b");
  CHECK(node.store().value("two") == "c");
  CHECK(node.epochs.are_abandoned == node.gossiper.has_moved);
  CHECK(node.epochs.are_continued != node.gossiper.has_moved);
  if (!node.gossiper.has_moved) CHECK(node.mark() == 0);
  node.cluster.world.run_for(2 * kTakeover);
  CHECK(node.gossiper.times_served == 1);
}

TEST_CASE("start driver: a moved node waits for a silent replica until the timeout",
          "[api][start]") {
  Starting node;
  node.gossiper.has_moved = true;
  node.cluster.set_up(2, false);
  const bool comes_back = GENERATE(true, false);
  node.start();
  REQUIRE_FALSE(node.serves_within(kTakeover - 5s));
  CHECK(node.says("at 127.0.0.9:7401: 1 of 2 co-owners compared; missing: "));
  CHECK(node.says("start, replace or remove"));
  if (comes_back) node.cluster.set_up(2, true);
  CHECK(node.serves_within(comes_back ? 2s : 6s));
  node.cluster.world.run_for(2 * kTakeover);
  CHECK(node.gossiper.times_served == 1);
  CHECK(node.logged.names.count("node.serves_in_doubt") == (comes_back ? 0 : 1));
}

TEST_CASE("start driver: the log says why epochs are not continued (a copy is damaged)",
          "[api][start]") {
  Starting node;
  node.store().put("one", "a");
  node.store(1).put("one", "b");
  const bool is_damaged = GENERATE(false, true);
  if (is_damaged) node.store(1).damage("one");
  node.start();
  node.cluster.world.run_for(10s);
  CHECK(node.epochs.are_continued != is_damaged);
  CHECK(node.logged.names.count("node.new_epochs_only") == (is_damaged ? 1 : 0));
}

TEST_CASE("start driver: the rebuild mark is tried again until it is durable (a full disk)",
          "[api][start]") {
  Starting node;
  node.start_rebuild();
  node.store().disk_full = true;
  REQUIRE_FALSE(node.serves_within(5s));
  CHECK(node.logged.names.count("node.rebuild_not_marked") >= 3);
  CHECK(node.says("make room"));
  SECTION("the end of a rebuild") {
    node.store().disk_full = false;
    REQUIRE(node.serves_within(2s));
    CHECK(node.mark() == 0);
  }
  SECTION("a later mark overtakes that end") {
    node.driver->perform(node.driver->machine().on_refused({{ErrorCode::StaleCopy, "old"}, 9}));
    node.cluster.world.run_for(3s);
    CHECK(node.restarts == 0);
    node.store().disk_full = false;
    node.cluster.world.run_for(5s);
    CHECK(node.restarts == 1);
    CHECK(node.gossiper.times_served == 0);
    CHECK(node.mark() == 9);
  }
}

}  // namespace
}  // namespace parley::node
