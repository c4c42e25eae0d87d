// A node whose version has no such method yet.
#include <capnp/ez-rpc.h>
#include <kj/async-io.h>

#include <atomic>
#include <future>
#include <thread>

#include "api/client/client.h"
#include "api/schema/parley.capnp.h"
#include "tests/catch.h"

namespace parley {
namespace {

using api::schema::Parley;

class OlderNode final : public Parley::Server {
  kj::Promise<void> admin(AdminContext context) override {
    struct Admin final : api::schema::Admin::Server {};
    context.getResults().setService(kj::heap<Admin>());
    return kj::READY_NOW;
  }
  kj::Promise<void> keyValue(KeyValueContext context) override {
    struct Plain final : api::schema::KeyValue::Server {
      kj::Promise<void> put(PutContext) override { return kj::READY_NOW; }
      kj::Promise<void> putMany(PutManyContext) override { return kj::READY_NOW; }
    };
    context.getResults().setService(kj::heap<Plain>());
    return kj::READY_NOW;
  }
};

TEST_CASE("client: says which node is too old for a call", "[api][client][leave]") {
  std::promise<unsigned> listening;
  std::jthread node([&listening](const std::stop_token& stop) {
    capnp::EzRpcServer server(kj::heap<OlderNode>(), "127.0.0.1:0");
    listening.set_value(server.getPort().wait(server.getWaitScope()));
    while (!stop.stop_requested()) {
      server.getIoProvider()
          .getTimer()
          .afterDelay(5 * kj::MILLISECONDS)
          .wait(server.getWaitScope());
    }
  });
  const std::string place = "127.0.0.1:" + std::to_string(listening.get_future().get());
  auto client = client::Client::make({.endpoints = {place}, .learn_ring = false});
  REQUIRE(client.ok());
  for (const auto word : {client::RingWord::Tell, client::RingWord::Leave}) {
    const auto answer = (*client)->change_ring({word, {"n"}, {}});
    REQUIRE_FALSE(answer);
    CHECK(answer.error().code == ErrorCode::Unsupported);
    CHECK(answer.error().message ==
          place + " runs an earlier version of parleyd, which cannot do this: upgrade it");
  }

  // None of these may travel in a method that the node has.
  client::WriteOptions typed;
  typed.type = ValueType::Set;
  auto writes = (*client)->put_batch({{"a", "v", {}}, {"b", "v", {}}}, typed);
  writes.push_back((*client)->put("k", "v", typed));
  writes.push_back((*client)->put_if("k", "v", {.if_absent = true}));
  writes.push_back((*client)->batch({{"", "k", "v"}}));
  writes.push_back((*client)->publish("news", "v"));
  CHECK(client::Watch(**client).next().error().code == ErrorCode::Unsupported);
  for (const auto& error : {(*client)->range({"a/"}).error, (*client)->delete_range({"a/"}).error})
    CHECK(error.value_or(Error{}).message.starts_with(place + " runs an earlier version"));
  for (const auto& one : writes) CHECK(one.error.value_or(Error{}).code == ErrorCode::Unsupported);
}

}  // namespace
}  // namespace parley
