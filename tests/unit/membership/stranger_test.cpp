// What strangers and forged senders may not do to a cluster.
#include <algorithm>

#include "base/hash.h"
#include "membership/membership_codec.h"
#include "membership/records/record_codec.h"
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
Result<Bytes> say_done(TestCluster& cluster, const JoinDone& done) {
  return call_from("127.0.0.99", cluster, runtime::Verb::JoinDone, encode_join_done(done));
}

TEST_CASE("join: a stranger changes no member's record and ends no node", "[membership][cluster]") {
  TestCluster cluster(3, each_protocol());
  cluster.boot_all(1);
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 5s));
  const View view = *cluster[0].gossiper->view();
  // A cluster with a layout takes no record in this way.
  const bool has_layout = cluster.protocol == Protocol::Layout;
  const ErrorCode refusal = has_layout ? ErrorCode::NotReady : ErrorCode::Refused;

  SECTION("the victim's own id, of a later life") {
    NodeRecord self = view.find(cluster[0].id)->record;
    ++self.generation;
    const auto answer = say_done(cluster, {self.node, view.cluster, {self}});
    REQUIRE_FALSE(answer.ok());
    CHECK(answer.error().code == refusal);
  }
  SECTION("the same under another name") {
    NodeRecord self = view.find(cluster[0].id)->record;
    ++self.generation;
    NodeId stranger;
    stranger.octets[0] = 99;
    const auto answer = say_done(cluster, {stranger, view.cluster, {self}});
    CHECK_FALSE(answer.ok());
  }
  SECTION("another member's, moved elsewhere") {
    NodeRecord other = view.find(cluster[1].id)->record;
    ++other.version;
    other.address = "127.0.0.99";
    (void)say_done(cluster, {other.node, view.cluster, {other}});
  }
  SECTION("another member's, with other slots") {
    NodeRecord other = view.find(cluster[1].id)->record;
    ++other.version;
    ++other.ring.version;
    other.ring.slots.pop_back();
    const auto answer = say_done(cluster, {other.node, view.cluster, {other}});
    REQUIRE_FALSE(answer.ok());
    CHECK(answer.error().code == refusal);
  }
  SECTION("what is held already, which costs the disk nothing") {
    cluster.world.run_for(1s);
    const int saves = cluster[0].keeper.saves;
    const NodeRecord other = view.find(cluster[1].id)->record;
    for (int i = 0; i < 3; ++i) {
      CHECK(say_done(cluster, {other.node, view.cluster, {other}}).ok() == !has_layout);
    }
    CHECK(cluster[0].keeper.saves == saves);
  }
  cluster.world.run_for(5s);
  for (const auto& node : cluster.nodes) CHECK(node->refused.empty());
  CHECK(cluster.whole());
  for (const Member& member : view.members) {
    CHECK(cluster[0].gossiper->view()->find(member.record.node)->record == member.record);
  }
}

TEST_CASE("join: who crashed before it heard that it was taken in is let in again",
          "[membership][cluster]") {
  TestCluster cluster(2, each_protocol());
  REQUIRE(cluster[0].boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return cluster[0].up(); }, 1s));
  REQUIRE(cluster[1].boot(cluster.seeds(1)).ok());
  REQUIRE(cluster.world.run_until([&] { return cluster[0].members() == 2; }, 3s));
  const auto not_joined = cluster[1].keeper.kept;
  // Under a layout it is taken in before it saves anything, and so needs its seed again.
  REQUIRE(not_joined.has_value() == (cluster.protocol == Protocol::Consent));
  cluster[1].kill();
  cluster.world.run_for(10ms);
  cluster[1].keeper.kept = not_joined;
  REQUIRE(cluster[1].boot(cluster.seeds(not_joined ? 0 : 1)).ok());
  REQUIRE(cluster.world.run_until([&] { return cluster.whole(); }, 10s));
  CHECK(cluster[0].gossiper->view()->find(cluster[1].id)->record.generation == 2);
}

TEST_CASE("join: a member is known at its address, however it spells that",
          "[membership][cluster]") {
  TestCluster cluster(1, Protocol::Consent);
  REQUIRE(cluster[0].boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return cluster[0].up(); }, 1s));
  const View view = *cluster[0].gossiper->view();
  NodeRecord joiner = view.members.front().record;
  joiner.node = {};
  joiner.node.octets[0] = 99;
  joiner.address = "FD00::99";  // as earlier versions tell what was typed
  joiner.ring = {joiner.node, 1, ring::RingStatus::Normal, "default", {5}};
  const std::string at = "fd00::99";
  const Bytes done = encode_join_done({joiner.node, view.cluster, {joiner}});
  REQUIRE(call_from(at, cluster, runtime::Verb::JoinDone, done).ok());
  cluster[0].holds_data = true;
  const Bytes ask = encode_join_ask({joiner.node, "test", false});
  const auto answer = call_from(at, cluster, runtime::Verb::JoinAsk, ask);
  REQUIRE(answer.ok());
  CHECK(decode_join_ask_reply(*answer)->cluster_key == view.cluster_key);
}

TEST_CASE("join: a node that lacks a form of data is refused by name (all members know it)",
          "[membership][cluster]") {
  const bool has_layout = GENERATE(false, true);
  const Features earlier = has_layout ? 0b111 : 1;
  TestCluster cluster(1, has_layout ? Protocol::Layout : Protocol::Consent);
  cluster[0].features &= kFeaturesOfRelease4;
  REQUIRE(cluster[0].boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return cluster[0].up(); }, 1s));
  JoinAsk ask{{}, "test", false, "127.0.0.99:7401"};
  ask.node.octets[0] = 99;
  const auto answer_to = [&](Features features) {
    ask.features = features;
    return call_from("127.0.0.99", cluster, runtime::Verb::JoinAsk, encode_join_ask(ask));
  };
  CHECK(answer_to(earlier).ok());
  cluster[0].holds_data = true;
  CHECK(answer_to(kFeatures).ok());
  const auto older = answer_to(earlier);
  REQUIRE_FALSE(older.ok());
  CHECK(older.error().code == ErrorCode::Refused);
  CHECK(older.error().message.find("127.0.0.99:7401") != std::string::npos);
}

// It could not read the members' records.
TEST_CASE("join: a node of the first release is turned away where racks count",
          "[membership][cluster]") {
  const bool racked = GENERATE(true, false);
  TestCluster cluster(1, Protocol::Consent);
  cluster[0].rack = racked ? "r1" : "default";
  REQUIRE(cluster[0].boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return cluster[0].up(); }, 1s));
  JoinAsk ask{{}, "test", false, "127.0.0.99:7401"};
  ask.node.octets[0] = 99;
  const auto answer_to = [&](Features features) {
    ask.features = features;
    return call_from("127.0.0.99", cluster, runtime::Verb::JoinAsk, encode_join_ask(ask));
  };
  CHECK(answer_to(kFeatures).ok());
  const auto first = answer_to(0);
  REQUIRE(first.ok() == !racked);
  if (!racked) return;
  CHECK(first.error().code == ErrorCode::Refused);
  CHECK(first.error().message.find("start a newer version") != std::string::npos);
}

TEST_CASE("join: a member confirms a new one only when its disk holds it",
          "[membership][cluster]") {
  TestCluster cluster(2, Protocol::Consent);
  REQUIRE(cluster[0].boot({}).ok());
  REQUIRE(cluster.world.run_until([&] { return cluster[0].up(); }, 1s));
  cluster[0].keeper.delay = 500ms;
  REQUIRE(cluster[1].boot(cluster.seeds(1)).ok());
  REQUIRE(cluster.world.run_until([&] { return cluster[0].members() == 2; }, 3s));
  const NodeRecord joiner = cluster[0].gossiper->view()->find(cluster[1].id)->record;
  const auto on_disk = [&] {
    const auto kept = decode_state(*cluster[0].keeper.kept);
    REQUIRE(kept.ok());
    return std::find(kept->nodes.begin(), kept->nodes.end(), joiner) != kept->nodes.end();
  };
  REQUIRE_FALSE(on_disk());
  // The joiner asks again before it was answered.
  CHECK(say_done(cluster, {joiner.node, cluster[0].gossiper->view()->cluster, {joiner}}).ok());
  CHECK(on_disk());
}

TEST_CASE("gossip: senders that nobody knows are asked one at a time", "[membership][cluster]") {
  TestCluster cluster(2, each_protocol());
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
