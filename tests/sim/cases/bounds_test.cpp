// Whole nodes whose requests and connections hold memory while they wait.
#include <cmath>
#include <deque>

#include "tests/sim/cases/timed_keys.h"

namespace parley::sim {
namespace {

TEST_CASE("loaded bytes: scripts hold no room while they wait for the clocks") {
  TimedKeys cluster("ABC", 3, false, {{"replication.max_loaded_bytes", "16MiB"}});
  const std::string timed = cluster.key_of("A", "B"), other = cluster.key_of("A", "C");
  Door& door = cluster.door('A');
  const Command script{"EVAL", "return 1"};
  REQUIRE_FALSE(door.apply(timed, {{"LOCK", "holder", "60000"}}).error);
  REQUIRE_FALSE(door.apply(timed, {script}).error);
  cluster.pass(100ms);
  cluster.is_lost = [](const auto& request) { return request.verb == runtime::Verb::Clock; };
  const auto is_answered = std::make_shared<bool>(false);
  client::run_apply(door.core(), timed, {script}, {}, Door::kTimeout,
                    [is_answered](const auto&) { *is_answered = true; });
  cluster.pass(100ms);
  CHECK(cluster.total("A", "loaded_bytes") == 0);
  CHECK_FALSE(door.apply(other, {script}).error);
  CHECK_FALSE(*is_answered);
}

TEST_CASE("loaded bytes: scripts that the clocks let go together take their room in turn") {
  TimedKeys cluster("ABC", 3, false, {{"replication.max_loaded_bytes", "16MiB"}});
  constexpr int kKeys = 24;
  Door& door = cluster.door('A');
  for (int i = 0; i < kKeys; ++i)
    REQUIRE_FALSE(door.apply(std::to_string(i), {{"LOCK", "holder", "60000"}}).error);
  cluster.world().set_latency(10ms, 10ms);
  const auto served = std::make_shared<int>(0);
  for (int i = 0; i < kKeys; ++i) {
    client::run_apply(door.core(), std::to_string(i),
                      {Command{"EVAL", "return string.rep('r', 1000):rep(1000)"}}, {}, 10s,
                      [served](const auto& result) { *served += result.error ? 0 : 1; });
  }
  double peak = 0;
  CHECK(cluster.comes_true(
      [&] {
        for (const char* node : {"A", "B", "C"}) {
          // A script that is about to run has reserved 8 MiB.
          peak = std::max(peak, std::fmod(cluster.total(node, "loaded_bytes"), double{8_MiB}));
        }
        return *served == kKeys;
      },
      10s));
  CHECK(peak < double{4_MiB});
}

TEST_CASE("connection buffers: the largest ones are closed at the limit (any port)") {
  constexpr std::uint16_t kCapnp = 7400, kRedis = 7403, kHttp = 7404;
  const std::map<std::uint16_t, Bytes> starts = {
      {kCapnp, Bytes("\0\0\0\0\xff\xff\0\0", 8)}, {kRedis, "*1\r\n$99999\r\n"}, {kHttp, "GET /"}};
  const std::uint16_t port = GENERATE_COPY(as<std::uint16_t>(), kCapnp, kRedis, kHttp);
  CAPTURE(port);
  DirectedCluster cluster("A", 3, [](SimProcess& node) {
    node.config().redis_port = kRedis;
    node.config().api_port = kHttp;
    REQUIRE(node.config().serve.max_client_bytes.set(32_MiB).ok());
    REQUIRE(node.config().serve.max_connections.set(2000).ok());
  });
  std::deque<std::unique_ptr<runtime::Connection>> connections;
  std::map<std::size_t, std::size_t> open;  // by the bytes that they have sent
  const auto connect = [&](std::size_t count, std::size_t bytes) {
    for (std::size_t i = 0; i < count; ++i) {
      cluster.world()
          .node("127.0.9.1")
          .network()
          .connect("", {DirectedCluster::address('A'), port}, 1s, [&, bytes](auto made) {
            REQUIRE(made.ok());
            ++open[bytes];
            (*made)->listen_to([](ByteView) {}, [&open, bytes](const Error&) { --open[bytes]; });
            (*made)->send(starts.at(port) + Bytes(bytes, 'x'));
            connections.push_back(std::move(*made));
          });
    }
    cluster.pass(500ms);
  };
  connect(20, 8);
  connect(400, 60_KiB);
  CHECK(open[60_KiB] == 400);
  connect(800, 60_KiB);
  CHECK(open[60_KiB] * 60_KiB < 56_MiB);
  CHECK(open[60_KiB] >= 400);
  CHECK(open[8] == 20);
  CHECK(cluster.write('A', "key", "one"));
  connections.clear();
  cluster.pass(1s);
  CHECK(cluster['A'].metrics().total("connection_buffer_bytes").value_or(1e9) < double{1_MiB});
}

TEST_CASE("connection buffers: idle ones stay open (as many as the operator has allowed)") {
  constexpr std::size_t kConnections = 8000;
  DirectedCluster cluster("A", 3, [](SimProcess& node) {
    node.config().redis_port = 7403;
    REQUIRE(node.config().serve.max_client_bytes.set(32_MiB).ok());
    REQUIRE(node.config().serve.max_api_connections.set(std::size_t{kConnections}).ok());
  });
  std::deque<std::unique_ptr<runtime::Connection>> connections;
  runtime::Network& network = cluster.world().node("127.0.9.1").network();
  for (std::size_t i = 0; i < kConnections; ++i) {
    network.connect("", {DirectedCluster::address('A'), 7403}, 1s, [&](auto made) {
      if (made) connections.push_back(std::move(*made));
    });
  }
  cluster.pass(1s);
  CHECK(cluster['A'].metrics().total("connection_buffer_bytes").value_or(-1) > double{56_MiB});
  CHECK(cluster['A'].metrics().total("connections_evicted_total").value_or(-1) == 0);
}

}  // namespace
}  // namespace parley::sim
