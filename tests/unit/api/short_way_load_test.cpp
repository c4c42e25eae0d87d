// The short way when calls wait in their connection.
#include "tests/unit/api/short_way_server.h"

namespace parley::api::short_way_test {
namespace {

TEST_CASE("short way: a call that has waited too long is refused, and nothing is done",
          "[api][client]") {
  runtime::KjPair pair;
  Server server(pair, true);
  int shed = 0;
  server.state->access.on_shed = [&shed] { ++shed; };
  server.client.connection->send(fake::bootstrap(0) + fake::key_value(1, {0, true, false}));
  pair.world.run_for(20ms);
  server.client.received.clear();
  std::uint32_t question = 2;
  const auto answer_after = [&](Duration waited, std::uint16_t method) {
    const Bytes put = fake::rpc_message([&](auto out) {
      auto call = fake::begin_call<schema::KeyValue>(out, question, fake::kPut, {1});
      auto params = call.initParams().getContent().template initAs<schema::KeyValue::PutParams>();
      params.initWrite().setKey(kj::StringPtr("k").asBytes());
    });
    const Bytes call = method == fake::kPut ? put : fake::get(question, {1});
    REQUIRE(server.its_door->judge(call, true, waited).ok());
    pair.world.run_for(20ms);
    const auto answers = server.answers({{question, method}});
    return answers.at(question++).at(0);
  };
  pair.here.loop().set_lag(2s);
  CHECK(answer_after(2s, fake::kPut).find("outcome = ok") != std::string::npos);
  pair.here.loop().set_lag(0s);
  pair.world.run_for(1s);
  CHECK(answer_after(900ms, fake::kPut).find("outcome = ok") != std::string::npos);
  for (const std::uint16_t method : {fake::kPut, fake::kGet}) {
    const std::string refusal = answer_after(1s, method);
    CHECK(refusal.find("outcome = notWritten") != std::string::npos);
    CHECK(refusal.find("more requests come than") != std::string::npos);
    CHECK(refusal.find("retryAfterMs = 1") != std::string::npos);
  }
  CHECK(shed == 2);
  CHECK(server.coordinator.writes == 2);
  CHECK(server.coordinator.reads == 0);
  CHECK(answer_after(0s, fake::kGet).find("outcome = ok") != std::string::npos);
  // Behind a call of the library it refuses too, and leaves the others to it.
  using Fate = runtime::MessageDoor::Fate;
  CHECK(*server.its_door->judge(fake::get(20, {1}), false, 1s) == Fate::Kept);
  CHECK(*server.its_door->judge(fake::get(21, {1}), false, 0s) == Fate::Left);
  CHECK(shed == 3);
  CHECK(server.coordinator.reads == 1);
}

TEST_CASE("short way: the backlogs of all open connections together swamp a node",
          "[api][client]") {
  runtime::KjPair pair;
  Server server(pair, true);
  server.client.connection->send(fake::bootstrap(0) + fake::key_value(1, {0, true, false}));
  pair.world.run_for(20ms);
  auto other = std::make_unique<ShortWay>(KvCalls(server.state, std::make_shared<kv::Caller>()),
                                          [] { return true; });
  other->note_backlog(Shedding::kSwamped / 2);
  server.its_door->note_backlog(Shedding::kSwamped / 2);
  bool is_served = true;
  SECTION("both backlogs stay") { is_served = false; }
  SECTION("one has shrunk") { other->note_backlog(1); }
  SECTION("one connection has closed") { other.reset(); }
  REQUIRE(server.its_door->judge(fake::get(2, {1}), true, 300ms).ok());
  CHECK((server.coordinator.reads == 1) == is_served);
  pair.world.run_for(20ms);
  CHECK((server.client.received.find("more requests come than") == Bytes::npos) == is_served);
}

TEST_CASE("short way: a swamped node sheds sooner when its coordinator is full", "[api][client]") {
  runtime::KjPair pair;
  Server server(pair, true);
  server.client.connection->send(fake::bootstrap(0) + fake::key_value(1, {0, true, false}));
  pair.world.run_for(20ms);
  server.coordinator.full = GENERATE(false, true);
  server.its_door->note_backlog(Shedding::kSwamped);
  REQUIRE(server.its_door->judge(fake::get(2, {1}), true, 100ms).ok());
  CHECK(server.coordinator.reads == (server.coordinator.full ? 0 : 1));
}

TEST_CASE("short way: the wait in the connection counts against the timeout", "[api][client]") {
  runtime::KjPair pair;
  Server server(pair, true);
  server.client.connection->send(fake::bootstrap(0) + fake::key_value(1, {0, true, false}));
  pair.world.run_for(20ms);
  std::vector<std::int64_t> left;
  server.coordinator.on_read = [&](const auto& request, const auto&) {
    left.push_back(to_millis(request.deadline - pair.here.loop().now()));
  };
  REQUIRE(server.its_door->judge(fake::get(2, {1}), true, 900ms).ok());
  CHECK(left == std::vector<std::int64_t>{1100});

  const Bytes hasty = fake::rpc_message([](auto out) {
    auto call = fake::begin_call<schema::KeyValue>(out, 3, fake::kPut, {1});
    auto params = call.initParams().getContent().template initAs<schema::KeyValue::PutParams>();
    params.initWrite().setKey(kj::StringPtr("k").asBytes());
    params.initOptions().setTimeoutMs(100);
  });
  REQUIRE(server.its_door->judge(hasty, true, GENERATE(60ms, 700ms)).ok());
  pair.world.run_for(20ms);
  CHECK(server.coordinator.writes == 0);
  CHECK(server.answers({{3, fake::kPut}}).at(3).at(0).find("outcome = notWritten") != Bytes::npos);
  // One hasty client starts no shedding for the others.
  REQUIRE(server.its_door->judge(fake::get(4, {1}), true, 700ms).ok());
  CHECK(left.back() == 1300);
}

TEST_CASE("short way: a read that has waited is tried until its time is over", "[api][client]") {
  runtime::KjPair pair;
  Server server(pair, true);
  server.client.connection->send(fake::bootstrap(0) + fake::key_value(1, {0, true, false}));
  pair.world.run_for(20ms);
  std::vector<std::int64_t> left;
  server.coordinator.on_read = [&](const auto& request, const auto&) {
    left.push_back(to_millis(request.deadline - pair.here.loop().now()));
  };
  std::uint32_t question = 2;
  for (const Duration waited : {90ms, 100ms}) {
    const Bytes hasty = fake::get(question++, {1}, "k", [](auto call) {
      auto content = call.getParams().getContent();
      content.template getAs<schema::KeyValue::GetParams>().getOptions().setTimeoutMs(100);
    });
    REQUIRE(server.its_door->judge(hasty, true, waited).ok());
  }
  CHECK(left == std::vector<std::int64_t>{50});
}

TEST_CASE("short way: a pipeline returns to it after each call of the library, in order",
          "[api][client]") {
  runtime::KjPair pair;
  Server server(pair, true, true);
  std::vector<Bytes> sent, begun;
  server.coordinator.on_read = [&](const auto& request, const auto&) {
    begun.push_back(request.key);
  };
  server.of_library.on_read = server.coordinator.on_read;
  server.client.connection->send(fake::bootstrap(0) + fake::key_value(1, {0, true, false}));
  pair.world.run_for(20ms);
  Bytes calls;
  for (std::uint32_t i = 0; i < 500; ++i) {
    const char* const key = sent.emplace_back(std::to_string(i)).c_str();
    calls += i % 50 == 0 ? get_of_library(2 + i, key) : fake::get(2 + i, {1}, key);
  }
  server.client.connection->send(calls);
  pair.world.run_for(20ms);
  CHECK(begun == sent);
  CHECK(server.of_library.reads == 10);
}

TEST_CASE("short way: no call overtakes one that waits in the library (at its flow limit)",
          "[api][client]") {
  runtime::KjPair pair;
  Server server(pair, true);
  std::vector<Bytes> begun;
  server.coordinator.on_read = [&](const auto& request, auto done) {
    begun.push_back(request.key);
    server.unanswered.push_back(std::move(done));
  };
  server.rpc->setFlowLimit(1);
  // While the library is busy with the first message, the other two gather for one read.
  const Bytes two = fake::bootstrap(5) + get_of_library(2, "a") + get_of_library(3, "b");
  for (const Bytes& sent :
       {fake::bootstrap(0) + fake::key_value(1, {0, true, false}), two, fake::get(4, {1}, "c")}) {
    server.client.connection->send(sent);
    pair.world.run_for(50ms);
  }
  CHECK(begun == std::vector<Bytes>{"a"});
  while (!server.unanswered.empty()) {
    for (const auto& done : std::exchange(server.unanswered, {})) done({});
    pair.world.run_for(50ms);
  }
  CHECK(begun == std::vector<Bytes>{"a", "b", "c"});
}

}  // namespace
}  // namespace parley::api::short_way_test
