// A node that stops finishes what it has begun at the HTTP API and at the Redis port.
#include "api/kv/call_gate.h"
#include "tests/unit/api/api_world.h"
#include "tests/unit/api/redis_world.h"

namespace parley::api {
namespace {

using fake::starts;

template <typename Port>
void drain_at_first_read(fake::Coordinator& coordinator, Port& port) {
  coordinator.on_read = [&port, answer = coordinator.on_read](const auto& request,
                                                              const auto& done) {
    port.drain();
    answer(request, done);
  };
}

TEST_CASE("call gate: begun work gets room within the limit (the gate is closed)", "[api][stop]") {
  CallLimits limits;
  limits.bytes_most = 100;
  CallGate gate(limits);
  const auto connection = std::make_shared<kv::Caller>();
  gate.close();
  CHECK(gate.enter(connection, 1, 0).error().code == ErrorCode::NotReady);
  const auto all = gate.extend(connection, 0, 100);
  CHECK(all.ok());
  CHECK(gate.extend(connection, 0, 1).error().code == ErrorCode::Overloaded);
}

TEST_CASE("redis: what has arrived is answered, and then the connection closes (the node stops)",
          "[api][stop]") {
  const Bytes value(GENERATE(1U, 20'000U), 'x');
  fake::RedisWorld redis;
  redis.hold({{value, "1"}});
  drain_at_first_read(redis.coordinator, *redis.port);
  const std::string answer = "$" + std::to_string(value.size()) + "\r\n" + value + "\r\n";
  const auto client = redis.visit();
  client->connection->send("GET k\r\nGET k\r\n");
  redis.world.run_for(200ms);
  CHECK(client->received == answer + answer);
  CHECK(client->closed);
  CHECK(redis.port->calls_under_way() == 0);
}

TEST_CASE("redis: a connection stays open from WATCH to EXEC (the node stops)", "[api][stop]") {
  fake::RedisWorld redis;
  std::function<void()> answer;
  redis.coordinator.on_apply = [&](const auto& request, const auto& done) {
    answer = [done, reply = redis.coordinator.run(request)] { done(reply); };
  };
  const auto client = redis.visit();
  client->connection->send("WATCH k\r\n");
  redis.world.run_for(50ms);
  redis.port->drain();
  redis.coordinator.on_apply = nullptr;
  answer();
  redis.world.run_for(50ms);
  REQUIRE_FALSE(client->closed);
  client->connection->send("MULTI\r\nSET k v\r\nEXEC\r\n");
  redis.world.run_for(50ms);
  CHECK(client->received == "+OK\r\n+OK\r\n+QUEUED\r\n*1\r\n+OK\r\n");
  CHECK(client->closed);
}

TEST_CASE_METHOD(fake::RedisWorld,
                 "redis: a command whose turn comes too late does not begin (the node stops)",
                 "[api][stop]") {
  port.reset();
  MetricRegistry metrics;
  const KvWorld kv = kv_parts.world(options);
  const auto opened = open_redis_port(at, kv, admin, 8, node.network(), {}, metrics);
  REQUIRE(opened.ok());
  std::function<void()> answer;
  coordinator.on_apply = [&](const auto& request, const auto& done) {
    answer = [done, reply = coordinator.run(request)] { done(reply); };
  };
  kv.budget->coding.spend(6000_MiB);  // 1.5 s
  const auto client = visit();
  client->connection->send("INCR n\r\nEVAL 'return 7' 0\r\nPING\r\n");
  world.run_for(50ms);
  REQUIRE(kv.budget->coding.waiting() == 1);
  (*opened)->drain();
  world.run_for(1900ms);
  answer();
  world.run_for(50ms);
  CHECK(client->received == ":1\r\n");
  CHECK(client->closed);
}

TEST_CASE("redis: a begun command or transaction may end, but not take for ever (the node stops)",
          "[api][stop]") {
  const auto [begun, rest] =
      GENERATE(table<Bytes, Bytes>({{"SET k", " v\r\n"}, {"MULTI\r\n", "SET k v\r\nEXEC\r\n"}}));
  fake::RedisWorld redis;
  const auto quick = redis.visit(), slow = redis.visit();
  quick->connection->send(begun);
  slow->connection->send(begun);
  redis.world.run_for(50ms);
  redis.port->drain();
  quick->connection->send(rest);
  redis.world.run_for(200ms);
  CHECK((quick->closed && quick->received.ends_with("+OK\r\n")));
  CHECK(redis.coordinator.values["k"] == "v");
  CHECK(redis.port->calls_under_way() == 1);
  redis.world.run_for(1s);
  CHECK((slow->closed && !fake::has(slow->received, "-")));
  CHECK(redis.port->calls_under_way() == 0);
}

TEST_CASE("http api: a begun batch is carried out whole (the node stops)", "[api][stop]") {
  fake::ApiWorld http;
  http.hold({{"v", "1"}});
  drain_at_first_read(http.coordinator, *http.api);
  const std::string batch = R"({"requests":[{"key":"k"},{"key":"k"},{"key":"k","value":"w"}]})";
  const Json told =
      Json::parse(fake::body_of(http.ask("POST /v1/default", fake::with_text(batch))));
  REQUIRE(told.at("answers").size() == 3);
  for (const Json& answer : told.at("answers")) CHECK(answer.at("status") == 200);
  CHECK(http.api->requests_under_way() == 0);
}

TEST_CASE("http api: a write whose body is arriving is carried out (the node stops)",
          "[api][stop]") {
  fake::ApiWorld http;
  const auto client = http.visit();
  client->connection->send(
      "PUT /v1/default/k HTTP/1.1\r\nHost: localhost\r\nContent-Length: 4\r\n\r\nab");
  http.world.run_for(50ms);
  http.api->drain();
  client->connection->send("cd");
  http.world.run_for(50ms);
  CHECK(starts(client->received, "HTTP/1.1 200 "));
  CHECK(http.coordinator.values["k"] == "abcd");
}

}  // namespace
}  // namespace parley::api
