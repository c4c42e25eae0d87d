// Retries of a sender whose clock has stood still, with several replies lost.
#include "api/client/client_connection.h"
#include "tests/sim/cases/doubled_put.h"

namespace parley::sim {
namespace {

TEST_CASE("late attempt: no early stamp is confirmed (two replies are lost, and a third is ok)") {
  DoubledPut put(ConflictRule::LastWriterWins);
  const bool second_finds_first = GENERATE(false, true);
  CAPTURE(second_finds_first);
  for (const char* order : {"BAC", "CAB"})  // so that each connection knows its clocks
    REQUIRE(put.cluster.write('D', put.cluster.key_of({order, 1}, order + 1), "all"));
  put.cluster['D'].host().freeze();
  put.cluster.pass(600ms);
  put.isolate('A');
  REQUIRE(put.cluster.write('C', put.key, "quorum", "earlier"));
  put.cluster.is_lost = [&](const DirectedCluster::Request& request) {
    if (request.to == 'B' && request.verb == Verb::CoordinatePut)
      put.cluster.world().cut_one_way(DirectedCluster::address('B'), kForwarder);
    return request.from != 'D' && (!second_finds_first || request.from != 'A' || request.to != 'B');
  };
  put.cluster.world().cut_one_way(kFirstOwner, kForwarder);
  if (!second_finds_first)
    put.cluster.world().cut_one_way(DirectedCluster::address('B'), kForwarder);
  put.cluster['D'].host().resume();
  put.forward("one");
  client::ReadOptions from_all;  // the replies make the forwarder compare clocks
  from_all.level = "all";
  put.cluster.door('D').core().run(client::read_call(put.key, from_all, 2s, [](const auto&) {}));
  put.await_ok();
  put.expect("doubled");
}

TEST_CASE("late attempt: no early stamp is confirmed (the library stood still)") {
  DoubledPut put(ConflictRule::LastWriterWins);
  const bool is_forwarded = GENERATE(false, true);
  CAPTURE(is_forwarded);
  const std::string unheard = is_forwarded ? "D" : "AB";
  std::vector<Endpoint> nodes;
  for (const char node : unheard + "C") nodes.push_back(put.cluster[node].client_endpoint());
  client::ClientCore sender{nodes, false, put.host.loop(), put.host.network(), Random(8)};
  if (is_forwarded) {
    put.send(sender, "one", "first");
  } else {
    put.library.run(client::read_call(put.cluster.key_of("B", "AC"), {}, 2s, [](const auto&) {}));
  }
  put.cluster.pass(50ms);
  put.result = {};
  put.host.freeze();
  put.cluster.pass(600ms);
  REQUIRE(put.cluster.write('C', put.key, "all", "earlier"));
  put.cluster.is_lost = [](const auto& request) { return request.from != 'D'; };
  for (const char node : unheard)
    put.cluster.world().cut_one_way(DirectedCluster::address(node), kLibraryHost);
  put.cluster.world().cut_one_way(kFirstOwner, kForwarder);
  put.host.resume();
  put.send(is_forwarded ? sender : put.library, "one");
  put.await_ok();
  put.expect("doubled");
}

TEST_CASE("late attempt: a retry waits for no later one (they come faster than a round trip)") {
  DoubledPut put(ConflictRule::LastWriterWins);
  put.cluster.world().set_latency(10ms, 10ms);
  client::ClientConnection connection(put.cluster['A'].client_endpoint(), put.host.loop(),
                                      put.host.network());
  int released = 0;
  for (int i = 0; i < 100; ++i) {
    const Instant since = put.host.loop().now();
    const auto ready = [&, i, since](const Status& status) {
      CHECK(static_cast<bool>(status));
      CHECK(released++ == i);
      CHECK(to_millis(put.host.loop().now() - since) >= 20);
    };
    connection.when_ready(ready, true, since);
    put.cluster.pass(5ms);
  }
  CHECK(released >= 80);
}

}  // namespace
}  // namespace parley::sim
