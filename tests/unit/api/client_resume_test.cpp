// What the client library sends again and what not, before scripted nodes in virtual time.
#include <capnp/rpc-twoparty.h>

#include <deque>
#include <list>

#include "api/capnp/cancellable.h"
#include "api/client/client_requests.h"
#include "api/client/page_source.h"
#include "api/schema/client_codec.h"
#include "base/batch.h"
#include "base/unknown_dc.h"
#include "tests/unit/runtime/kj_pair.h"

namespace parley::client::resume_test {
namespace {

constexpr ErrorCode kSilence = ErrorCode::NoAnswer, kBreak = ErrorCode::Unreachable;
constexpr WallTime kNodeTime{1'000'000};

// All nodes share it.
struct Script {
  struct Call {
    std::uint16_t node;
    OpId op = {};
    bool is_retry = false;
    std::string position = {}, dc = {};
  };
  // How the next writes and pages fail. The first page of a feed never does.
  std::deque<ErrorCode> failures;
  std::vector<Call> calls;
  int pages = 0;
  Topology topology = {};  // only with centres

  kj::Promise<void> answer(schema::Failure::Builder out) {
    if (failures.empty()) return kj::READY_NOW;
    const ErrorCode code = failures.front();
    failures.pop_front();
    if (code == kSilence) return kj::NEVER_DONE;
    if (code == kBreak) return KJ_EXCEPTION(DISCONNECTED, "broke");
    write_failure({code, "scripted"}, out);
    return kj::READY_NOW;
  }
  kj::Promise<void> answer(schema::WriteResult::Builder out) {
    out.setOutcome(failures.empty()                         ? schema::Outcome::OK
                   : failures.front() == ErrorCode::Unknown ? schema::Outcome::UNKNOWN
                                                            : schema::Outcome::NOT_WRITTEN);
    return answer(out.initFailure());
  }
};

struct ScriptedFeed final : api::Cancellable<schema::Feed> {
  explicit ScriptedFeed(Script& a_script) : script(a_script) {}
  kj::Promise<void> next(NextContext context) override {
    const bool is_first = !std::exchange(was_asked, true);
    if (!is_first && !script.failures.empty()) {
      return script.answer(context.getResults().initFailure());
    }
    auto page = context.getResults().initPage();
    if (!is_first) ++script.pages;
    page.initEvents(is_first ? 0 : 1);
    page.setPosition(kj::str(script.pages));
    return kj::READY_NOW;
  }
  Script& script;
  bool was_asked = false;
};

struct ScriptedKeyValue final : api::Cancellable<schema::KeyValue> {
  ScriptedKeyValue(Script& a_script, std::uint16_t a_node) : script(a_script), node(a_node) {}
  kj::Promise<void> batch(BatchContext context) override {
    const auto in = context.getParams().getRequest();
    const OpId op = OpId::from_bytes(view_of(in.getOpId())).value_or(OpId{});
    script.calls.push_back({node, op, in.getIsRetry()});
    auto out = context.getResults().initResult();
    out.setNowMs(kNodeTime.millis);
    out.setWillFinish(!script.failures.empty() && script.failures.front() == ErrorCode::Unknown);
    return script.answer(out.initReceipt());
  }
  kj::Promise<void> apply(ApplyContext context) override {
    script.calls.push_back({.node = node, .dc = text_of(context.getParams().getOptions().getDc())});
    return script.answer(context.getResults().initResult().initReceipt());
  }
  kj::Promise<void> topology(TopologyContext context) override {
    write_topology(script.topology, context.getResults().initTopology());
    return kj::READY_NOW;
  }
  kj::Promise<void> publish(PublishContext context) override {
    script.calls.push_back({node});
    return script.answer(context.getResults().initFailure());
  }
  kj::Promise<void> watch(WatchContext context) override {
    script.calls.push_back({.node = node, .position = text_of(context.getParams().getPosition())});
    context.getResults().setPages(kj::heap<ScriptedFeed>(script));
    return kj::READY_NOW;
  }
  Script& script;
  const std::uint16_t node;
};

struct ScriptedNode final : schema::Parley::Server {
  ScriptedNode(Script& script, std::uint16_t node)
      : service(kj::heap<ScriptedKeyValue>(script, node)), dc(script.topology.dc) {}
  kj::Promise<void> keyValue(KeyValueContext context) override {
    context.getResults().setService(service);
    context.getResults().setDc(text_for(dc));
    return kj::READY_NOW;
  }
  schema::KeyValue::Client service;
  const std::string& dc;
};

struct ScriptedCluster : runtime::KjPair, Script {
  const std::vector<Endpoint> nodes = {{"127.0.0.1", 1}, {"127.0.0.1", 2}, {"127.0.0.1", 3}};
  std::list<capnp::TwoPartyServer> servers;
  std::list<std::unique_ptr<runtime::Listener>> listeners;
  ClientCore core{nodes, false, here.loop(), here.network(), Random(1)};

  ScriptedCluster() {
    for (const Endpoint& at : nodes) {
      auto& server = servers.emplace_back(kj::heap<ScriptedNode>(*this, at.port));
      listeners.push_back(std::move(*here.network().listen(at, [&server](auto connection) {
        server.accept(runtime::kj_stream(std::move(connection), {}));
      })));
    }
  }

  template <typename T>
  T result_of(const std::function<void(Then<T>)>& begin) {
    const auto got = std::make_shared<std::vector<T>>();
    begin([got](T result) { got->push_back(std::move(result)); });
    REQUIRE(world.run_until([&] { return !got->empty(); }, 1min));
    return got->front();
  }
  BatchResult batch(const WriteOptions& options = {}) {
    return result_of<BatchResult>([&](const auto& done) {
      run_batch(core, {{"", "k", "v"}}, options, 2s, done);
    });
  }
  Result<FeedPage> next(PageSource<FeedPage>& watch) {
    return result_of<Result<FeedPage>>([&](const auto& done) { watch.next(10s, done); });
  }
};

TEST_CASE("client retries: none leaves once the caller's op-id may be forgotten", "[api]") {
  std::optional<Outcome> outcome;
  ScriptedCluster cluster;
  cluster.failures = {kSilence, kSilence, kSilence};
  const auto done = [&](const WriteResult& result) { outcome = result.outcome; };
  if (GENERATE(false, true)) {
    run_batch(cluster.core, {{"", "k", "v"}}, {.op = {{1}}}, 1h, done);
  } else {
    run_apply(cluster.core, "k", {{"INCR"}}, {.op = {{1}}}, 1h, done);
  }
  CHECK(cluster.world.run_until([&] { return outcome.has_value(); }, 9min));
  CHECK(outcome == Outcome::Unknown);
  CHECK(cluster.calls.size() == 3);
}

TEST_CASE("client apply: a node that said unknown is asked last in the next round", "[api]") {
  ScriptedCluster cluster;
  cluster.failures = {ErrorCode::Unknown};
  cluster.result_of<ApplyResult>(
      [&](const auto& done) { run_apply(cluster.core, "k", {{"INCR"}}, {}, 2s, done); });
  CHECK(cluster.calls.at(1).node != cluster.calls.at(0).node);
}

TEST_CASE("client batch: retries keep the id, and say that they are retries", "[api][resume]") {
  ScriptedCluster cluster;
  cluster.failures = {GENERATE(as<ErrorCode>(), kSilence, kBreak, ErrorCode::Unknown),
                      ErrorCode::ClockSkew};
  const bool is_chosen = GENERATE(false, true);
  WriteOptions options;
  if (is_chosen) options.op.octets[0] = 1;
  const BatchResult result = cluster.batch(options);
  CHECK(result.outcome == Outcome::Ok);
  CHECK_FALSE(result.will_finish);
  CHECK((result.op == options.op) == is_chosen);
  REQUIRE(cluster.calls.size() == 3);
  CHECK(cluster.calls[1].node == 2);
  for (std::size_t i = 0; i < cluster.calls.size(); ++i) {
    CHECK(cluster.calls[i].op == result.op);
    CHECK(cluster.calls[i].is_retry == (is_chosen || i > 0));
  }
}

TEST_CASE("client batch: an id with a wrong time is replaced", "[api][resume]") {
  ScriptedCluster cluster;
  cluster.failures = {ErrorCode::ClockSkew};
  const OpId op = cluster.batch().op;
  CHECK(cluster.calls.at(1).op == op);
  CHECK_FALSE(cluster.calls.at(1).is_retry);
  CHECK(time_of_batch_id(op).value_or(WallTime{}).millis / kNodeTime.millis == 1);
}

TEST_CASE("client batch: later refusals do not take back that it will finish", "[api][resume]") {
  ScriptedCluster cluster;
  cluster.failures.assign(100, ErrorCode::Unavailable);
  cluster.failures.front() = ErrorCode::Unknown;
  const BatchResult result = cluster.batch();
  CHECK(result.outcome == Outcome::Unknown);
  CHECK(result.will_finish);
}

TEST_CASE("client: an update of a CRDT is sent again only after a refusal", "[api][resume]") {
  ScriptedCluster cluster;
  cluster.failures = {ErrorCode::NotReady,
                      GENERATE(as<ErrorCode>(), kSilence, kBreak, ErrorCode::Unknown)};
  const Command update = {GENERATE(as<Bytes>(), "ADD", "addMember", "removemember"), "1"};
  const auto result = cluster.result_of<ApplyResult>([&](const auto& done) {
    run_apply(cluster.core, "k", {{"TOTAL"}, update}, {}, 2s, done);
  });
  CHECK(result.outcome == Outcome::Unknown);
  CHECK(cluster.calls.size() == 2);
}

TEST_CASE("client: an update of a CRDT is sent once (connections come late)", "[api][resume]") {
  ScriptedCluster cluster;
  cluster.world.set_latency(1s, 1s);
  ClientCore core(cluster.nodes, false, cluster.here.loop(), cluster.there.network(), Random(2));
  cluster.result_of<ApplyResult>([&](const auto& done) {
    run_apply(core, "k", {{"ADD", "1"}}, {}, 7s, done);
  });
  cluster.world.run_for(10s);
  REQUIRE(cluster.calls.size() == 1);
  CHECK(cluster.calls[0].node == 3);
}

TEST_CASE("client: a request that precedes the greeting cannot change the centre", "[api][dc]") {
  ScriptedCluster cluster;
  const Endpoint down{"127.0.0.1", 9};
  const std::string first_dc = GENERATE("east", "west");
  cluster.topology.dc = "west";
  cluster.topology.remote_nodes.push_back({down, first_dc});
  cluster.failures = {ErrorCode::Unavailable};
  cluster.world.set_latency(200ms, 200ms);
  ClientCore core({down, cluster.nodes[0]}, false, cluster.here.loop(), cluster.there.network(),
                  Random(2));
  const auto result = cluster.result_of<ApplyResult>([&](const auto& done) {
    run_apply(core, "k", {{"ADD", "1"}}, {}, 20s, done);
  });
  CHECK(result.outcome == Outcome::Ok);
  REQUIRE(cluster.calls.size() == 2);
  CHECK(cluster.calls[0].dc == kUnknownDc);
  CHECK(cluster.calls[1].dc == first_dc);
}

TEST_CASE("client: a message is published again only after a refusal", "[api][resume]") {
  ScriptedCluster cluster;
  cluster.failures = {ErrorCode::NotReady, GENERATE(as<ErrorCode>(), kSilence, kBreak)};
  const auto result = cluster.result_of<NumberResult>(
      [&](const auto& done) { cluster.core.run(publish_call("news", "v", {}, 2s, done)); });
  CHECK(result.outcome == Outcome::Unknown);
  CHECK(cluster.calls.size() == 2);
}

TEST_CASE("client watch: it goes on at another node, from its last position", "[api][resume]") {
  ScriptedCluster cluster;
  const auto watch = open_stream(cluster.core, WatchOptions{}, 2s);
  CHECK(cluster.next(*watch)->events.empty());
  CHECK(cluster.next(*watch)->position == "1");
  cluster.failures = {GENERATE(as<ErrorCode>(), kSilence, kBreak, ErrorCode::Unavailable),
                      ErrorCode::NotReady};
  CHECK(cluster.next(*watch)->position == "2");
  REQUIRE(cluster.calls.size() == 3);
  CHECK(cluster.calls.back().node == 3);
  CHECK(cluster.calls.back().position == "1");
}

TEST_CASE("client watch: lasting failures are reported, and it seldom opens anew",
          "[api][resume]") {
  ScriptedCluster cluster;
  const auto watch = open_stream(cluster.core, WatchOptions{}, 2s);
  REQUIRE(cluster.next(*watch).ok());
  cluster.failures.assign(1000, ErrorCode::Unavailable);
  for (int i = 0; i < 30; ++i) CHECK(cluster.next(*watch).error().code == ErrorCode::Unavailable);
  CHECK(cluster.calls.size() < 10);
  cluster.failures.clear();
  CHECK(cluster.next(*watch)->position == "1");
  cluster.failures = {ErrorCode::Refused};
  CHECK_FALSE(cluster.next(*watch).ok());
}

TEST_CASE("client watch: it can be destroyed at any moment", "[api][resume]") {
  ScriptedCluster cluster;
  bool is_late = false;
  for (Duration life = 100us; life < 5s; life *= 2) {
    auto watch = open_stream(cluster.core, WatchOptions{}, 2s);
    cluster.failures = {kBreak, kSilence, kSilence, kSilence};
    const Then<Result<FeedPage>> go_on = [&](const Result<FeedPage>&) {
      is_late = is_late || watch == nullptr;
      if (!is_late) watch->next(1h, go_on);
    };
    watch->next(1h, go_on);
    cluster.world.run_for(life);
    watch.reset();
    cluster.world.run_for(10s);
  }
  CHECK_FALSE(is_late);
}

}  // namespace
}  // namespace parley::client::resume_test
