// The life of a stream's capability in the node, shown with subscriptions.
#include "tests/unit/api/fake_cluster.h"
#include "tests/unit/api/kv_parts.h"
#include "tests/unit/runtime/kj_pair.h"

namespace parley::api::streams_test {
namespace {

using Code = schema::ErrorCode;

struct ServedStreams : runtime::KjPair {
  fake::Coordinator coordinator{here.loop()};
  ServeOptions options;
  fake::KvParts parts{here.loop(), coordinator, fake::one_keyspace};
  ServeStatePtr state = std::make_shared<ServeState>(parts.world(options), CallLimits{});
  schema::KeyValue::Client service{kj::heap<KvService>(state, std::make_shared<kv::Caller>())};

  auto subscribe() {
    auto request = service.subscribeRequest();
    request.initChannels(1).set(0, client::data_of("news"));
    return await(request.send().then([](auto&& reply) { return kj::mv(reply); }));
  }
  std::uint32_t publish() {
    auto request = service.publishRequest();
    request.setChannel(client::data_of("news"));
    return await(request.send().then([](auto&& reply) { return reply.getReceivers(); }));
  }
  kj::Promise<Code> wait_on(schema::Subscription::Client& pages) {
    auto request = pages.nextRequest();
    request.setMaxWaitMs(60'000);
    auto code = request.send().then([](auto&& got) { return got.getFailure().getCode(); });
    world.run_for(10ms);
    return code;
  }
};

TEST_CASE("served streams: each way to end one frees its place", "[api][streams]") {
  ServedStreams node;
  auto pages = node.subscribe().getPages();
  auto waiting = node.wait_on(pages);
  CHECK(node.state->access.gate().calls() == 0);
  CHECK(node.publish() == 1);
  CHECK(node.await(kj::mv(waiting)) == Code::NONE);
  waiting = node.wait_on(pages);
  SECTION("it is released") {
    waiting = nullptr;
    pages = nullptr;
    node.world.run_for(10ms);
    CHECK(node.state->streams.empty());
  }
  SECTION("a call is cancelled, whose page is lost") {
    waiting = nullptr;
    node.world.run_for(10ms);
    CHECK(node.publish() == 1);
    CHECK(node.await(node.wait_on(pages)) == Code::INVALID_ARGUMENT);
  }
  SECTION("it is not read") {
    node.world.run_for(6min);
    CHECK(node.await(node.wait_on(pages)) == Code::EXPIRED);
  }
  SECTION("the node stops") {
    node.state->end_streams();
    CHECK(node.await(kj::mv(waiting)) == Code::NOT_READY);
  }
  CHECK(node.publish() == 0);
}

TEST_CASE("served streams: a connection holds only so many (all have ended)", "[api][streams]") {
  ServedStreams node;
  kj::Vector<schema::Subscription::Client> held;
  for (int i = 0; i < 1024; ++i) {
    held.add(node.subscribe().getPages());
    if (i % 64 == 63) node.state->end_streams();
  }
  CHECK(node.subscribe().getFailure().getCode() == Code::OVERLOADED);
  held.removeLast();
  CHECK(node.subscribe().getFailure().getCode() == Code::NONE);
}

}  // namespace
}  // namespace parley::api::streams_test
