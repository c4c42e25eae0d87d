// What strangers and forged senders may not do to a cluster.
#include "base/hash.h"
#include "membership/membership_codec.h"
#include "membership/swim/gossip_codec.h"
#include "tests/catch.h"
#include "tests/unit/membership/test_cluster.h"

namespace parley::membership {
namespace {

// Calls the first node from `address` as somebody who only knows the cluster's name.
Result<Bytes> call_from(const std::string& address, TestCluster& cluster, runtime::Verb verb,
                        Bytes body) {
  fake::Node& host = cluster.world.node(address);
  MetricRegistry metrics;
  NodeId stranger;
  stranger.octets[0] = 99;
  const runtime::RpcOptions options;  // outlives the Rpc
  auto rpc = runtime::make_rpc(options, {stranger, 1, {}, "test"}, {address, 7401}, host.loop(),
                               host.network(), Logger(), metrics);
  REQUIRE(rpc.ok());
  std::optional<Result<Bytes>> answer;
  const auto call = (*rpc)->call({cluster[0].address, 7401}, verb, std::move(body), {},
                                 [&](Result<Bytes> said) { answer = std::move(said); });
  cluster.world.run_until([&] { return answer.has_value(); }, 3s);
  REQUIRE(answer.has_value());
  return *answer;
}

TEST_CASE("join: a stranger changes no member's record and ends no node", "[membership][cluster]") {
  TestCluster cluster(3);
  cluster.boot_all(1);
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
  cluster.world.run_for(15s);
  const View view = *cluster[0].gossiper->view();
  const int saves = cluster[0].keeper.saves;
  Greeting greeting{view.cluster, view.find(cluster[1].id)->record};
  if (GENERATE(false, true)) ++greeting.cluster.octets[0];
  NodeRecord& told = greeting.sender;
  ++told.version;
  SECTION("the victim's own id, of a later life") {
    told = view.find(cluster[0].id)->record;
    ++told.generation;
  }
  SECTION("another member's, moved elsewhere") { told.address = "127.0.0.99"; }
  SECTION("another member's, with other slots") {
    ++told.ring.version;
    told.ring.slots.pop_back();
  }
  CHECK(call_from("127.0.0.99", cluster, runtime::Verb::Greet, encode_greeting(greeting)).ok());
  cluster.world.run_for(5s);
  for (const auto& node : cluster.nodes) CHECK(node->refused.empty());
  CHECK(cluster.whole());
  CHECK(cluster[0].keeper.saves == saves);
  for (const Member& member : view.members) {
    CHECK(cluster[0].gossiper->view()->find(member.record.node)->record == member.record);
  }
}

TEST_CASE("join: a cluster with data is shown only to members and to nodes that give an address",
          "[membership][cluster]") {
  TestCluster cluster(2);
  cluster.boot_all(1);
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
  cluster[0].holds_data = true;
  const auto answer_to = [&](const JoinAsk& ask) {
    return call_from("127.0.0.99", cluster, runtime::Verb::JoinAsk, encode_join_ask(ask));
  };
  const NodeId stranger{{99}};
  CHECK(answer_to({stranger, "test", false}).error().code == ErrorCode::Refused);
  for (const JoinAsk& ask : {JoinAsk{cluster[1].id, "test", false},
                             JoinAsk{stranger, "test", false, "127.0.0.99:7401"}}) {
    CHECK(decode_join_ask_reply(answer_to(ask).value()).value().cluster_key ==
          cluster[0].gossiper->view()->cluster_key);
  }
}

TEST_CASE("join: who crashed before it heard that it was taken in is let in again",
          "[membership][cluster]") {
  TestCluster cluster(2);
  REQUIRE(cluster[0].boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return cluster[0].up(); }, 1s));
  REQUIRE(cluster[1].boot(cluster.seeds(1)).ok());
  REQUIRE(cluster.world.run_until([&] { return cluster[0].members() == 2; }, 3s));
  // It is taken in before it saves anything, and so needs its seed again.
  REQUIRE_FALSE(cluster[1].keeper.kept.has_value());
  cluster[1].kill();
  cluster.world.run_for(10ms);
  cluster[1].keeper.kept.reset();
  REQUIRE(cluster[1].boot(cluster.seeds(1)).ok());
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 10s));
  CHECK(cluster[0].gossiper->view()->find(cluster[1].id)->record.generation == 2);
}

TEST_CASE("gossip: senders that nobody knows are asked one at a time", "[membership][cluster]") {
  TestCluster cluster(2);
  cluster.boot_all(1);
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
  const auto syncs = [&] {
    const std::string text = cluster[0].metrics->render();
    const std::string name = "\nparley_member_syncs_total ";
    const auto found = text.find(name);
    REQUIRE(found != std::string::npos);
    return std::stoull(text.substr(found + name.size()));
  };
  auto socket = cluster.world.node("127.0.0.99")
                    .network()
                    .bind_datagrams({"127.0.0.99", 7401}, [](const Endpoint&, ByteView) {});
  REQUIRE(socket.ok());
  const auto before = syncs();
  for (int i = 0; i < 400; ++i) {
    Datagram datagram;
    datagram.sender = cluster.random.id<NodeId>();
    datagram.generation = 1;
    datagram.nonce = 5;
    (*socket)->send(
        {cluster[0].address, 7401},
        encode_datagram({cluster[0].gossiper->view()->cluster, hash64("test")}, datagram));
    cluster.world.run_for(10ms);
  }
  CHECK(syncs() > before);
  CHECK(syncs() - before <= 9);  // 4 s, one in 500 ms
  CHECK(cluster.whole());
}

}  // namespace
}  // namespace parley::membership
