// What the client library sends to nodes that are in another cluster, of another version, or slow.
#include <capnp/rpc-twoparty.h>

#include <list>

#include "api/capnp/cancellable.h"
#include "api/client/admin_call.h"
#include "api/client/replacer.h"
#include "api/schema/client_codec.h"
#include "tests/unit/runtime/kj_pair.h"

namespace parley::client::cluster_test {
namespace {

using Calls = std::vector<std::string>;

Endpoint at_port(std::uint16_t port) { return {"127.0.0.1", port}; }

// A cluster of one node, which advertises the port 2.
Topology cluster_of(std::uint8_t id) { return {id, 1, {{{{id}}, at_port(2), true, {7}, ""}}}; }

struct NodeState {
  Topology topology = cluster_of(1);
  std::optional<ErrorCode> failure;  // of topology(); with NoAnswer it keeps silent
  bool answers_puts = true;
  Calls calls;
};

struct FakeKeyValue final : api::Cancellable<schema::KeyValue> {
  explicit FakeKeyValue(NodeState& state) : node(state) {}
  kj::Promise<void> topology(TopologyContext context) override {
    if (node.failure == ErrorCode::NoAnswer) return kj::NEVER_DONE;
    if (node.failure) write_failure({*node.failure, "no"}, context.getResults().initFailure());
    write_topology(node.topology, context.getResults().initTopology());
    return kj::READY_NOW;
  }
  kj::Promise<void> get(GetContext context) override {
    const auto options = context.getParams().getOptions();
    node.calls.push_back(options.getBeforeWrite() == BeforeWrite::CONTEXT
                             ? "get the context"
                             : "get at " + read_level(options.getLevel()));
    auto result = context.getResults().initResult();
    result.setOutcome(schema::Outcome::OK);
    result.setContext(data_of("seen"));
    return kj::READY_NOW;
  }
  kj::Promise<void> put(PutContext context) override {
    node.calls.push_back("put " + bytes_of(context.getParams().getWrite().getContext()));
    if (!node.answers_puts) return kj::NEVER_DONE;
    context.getResults().initResult().setOutcome(schema::Outcome::OK);
    return kj::READY_NOW;
  }
  NodeState& node;
};

struct FakeAdmin final : schema::Admin::Server {
  explicit FakeAdmin(NodeState& state) : node(state) {}
  kj::Promise<void> keyspace(KeyspaceContext) override {
    node.calls.emplace_back("settings");
    return kj::READY_NOW;
  }
  NodeState& node;
};

struct FakeParley final : schema::Parley::Server {
  explicit FakeParley(NodeState& state) : node(state) {}
  kj::Promise<void> keyValue(KeyValueContext context) override {
    context.getResults().setService(kj::heap<FakeKeyValue>(node));
    return kj::READY_NOW;
  }
  kj::Promise<void> admin(AdminContext context) override {
    context.getResults().setService(kj::heap<FakeAdmin>(node));
    return kj::READY_NOW;
  }
  NodeState& node;
};

// The client is given the port 1, and learns of the port 2.
struct TwoPorts : runtime::KjPair {
  NodeState given, learned;
  std::list<capnp::TwoPartyServer> servers;
  std::list<std::unique_ptr<runtime::Listener>> listeners;
  ClientCore core{{at_port(1)}, true, here.loop(), here.network(), Random(1)};
  BatchSender batches{core, here.loop()};
  Replacer replacer{core, batches};

  TwoPorts() {
    listen(1, given);
    listen(2, learned);
  }
  void listen(std::uint16_t number, NodeState& node) {
    auto& server = servers.emplace_back(kj::heap<FakeParley>(node));
    listeners.push_back(
        std::move(*here.network().listen(at_port(number), [&server](auto connection) {
          server.accept(runtime::kj_stream(std::move(connection), {}));
        })));
  }
  void replace(int times = 1) {
    given.calls = learned.calls = {};
    for (int i = 0; i < times; ++i) {
      std::optional<Outcome> outcome;
      replacer.write({"k", "v"}, {.replace = true}, 2s,
                     [&](const auto& result) { outcome = result.outcome; });
      world.run_for(3s);
      CHECK(outcome == Outcome::Ok);
    }
  }
};

TEST_CASE_METHOD(TwoPorts, "client: a learned address is used once it leads to its cluster") {
  SECTION("another cluster") { learned.topology = cluster_of(2); }
  SECTION("it does not serve") { learned.failure = ErrorCode::NotReady; }
  SECTION("it refuses for good") { learned.failure = ErrorCode::PermissionDenied; }
  SECTION("it keeps silent") { learned.failure = ErrorCode::NoAnswer; }
  replace(10);
  CHECK(learned.calls.empty());
  learned = {};
  replace(10);
  replace();
  CHECK(given.calls.empty());
}

TEST_CASE_METHOD(TwoPorts,
                 "client: a new connection is checked again (another cluster took over)") {
  replace(3);
  REQUIRE_FALSE(learned.calls.empty());
  listeners.pop_back();
  servers.pop_back();
  world.run_for(1s);
  learned.topology = cluster_of(2);
  listen(2, learned);
  replace(10);
  CHECK(learned.calls.empty());

  given.topology = cluster_of(2);  // The user has made the cluster anew.
  replace(10);
  CHECK_FALSE(learned.calls.empty());
}

TEST_CASE_METHOD(TwoPorts, "client: open connections are checked again (its endpoint has moved)") {
  replace(3);
  REQUIRE_FALSE(learned.calls.empty());
  given.topology = cluster_of(2);
  world.run_for(10s);
  // Calls for operators go to the given endpoint, and an old topology is renewed beside them.
  core.run(admin_call(
      admin_ask(&AdminClient::keyspaceRequest, kNoParams, kReadNothing), 2s, true,
      [](const auto&) {}, Purpose::Admin));
  world.run_for(3s);
  replace(3);
  CHECK(learned.calls.empty());
}

TEST_CASE_METHOD(TwoPorts, "client replace: it asks for the context, and for no settings") {
  given.topology.nodes[0].client = at_port(1);
  replace();
  CHECK(given.calls == Calls{"get the context", "put seen"});
}

TEST_CASE_METHOD(TwoPorts, "client put: large ones wait for room, and are refused in their time") {
  given.topology.nodes[0].client = at_port(1);
  given.answers_puts = false;
  std::map<Outcome, int> ended;
  const auto put = [&](const Bytes& key, Duration timeout) {
    replacer.write({key, Bytes(1_MiB, 'v')}, {}, timeout,
                   [&](const auto& result) { ++ended[result.outcome]; });
  };
  for (int i = 0; i < 16; ++i) put(std::to_string(i), 10s);
  put("hasty", 2s);
  put("patient", 1min);
  replacer.after_unsent("patient", 1min, [&](Duration) { put("patient", 1min); });
  world.run_for(5s);
  CHECK(given.calls.size() == 16);
  CHECK(ended == std::map<Outcome, int>{{Outcome::NotWritten, 1}});
  given.answers_puts = true;
  world.run_for(2min);
  CHECK(given.calls.size() == 18);
  CHECK(ended[Outcome::Ok] == 2);
}

TEST_CASE("known cluster: a node of another centre matches by ids, and not by addresses") {
  const auto centre = [](std::uint8_t own, std::uint8_t other, std::uint8_t cluster) {
    Topology out{1, 1, {{{{own, cluster}}, at_port(own), true, {7}, ""}}};
    // The second is the port of a machine, which has no id.
    out.remote_nodes = {{at_port(other), "far", NodeId{{other, cluster}}}, {at_port(100), "far"}};
    return out;
  };
  KnownCluster known(std::set<Endpoint>{});
  known.learned(centre(1, 2, 1));
  CHECK(known.matches(centre(2, 1, 1)));
  CHECK_FALSE(known.matches(centre(1, 2, 9)));
  CHECK_FALSE(known.matches(centre(2, 3, 9)));
  CHECK_FALSE(known.matches(centre(2, 1, 9)));
  CHECK_FALSE(known.matches(cluster_of(9)));
}

}  // namespace
}  // namespace parley::client::cluster_test
