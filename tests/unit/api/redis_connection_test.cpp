// What a Redis connection does when its timers expire, its input is broken, or a reply is too
// large.
#include "tests/unit/api/redis_world.h"

namespace parley::api {
namespace {

using fake::RedisWorld;
using fake::resp;
using fake::starts;

// All clients of this node together may hold 256 KiB.
struct SmallNode : RedisWorld {
  SmallNode() {
    port.reset();
    KvWorld kv = kv_parts.world(options);
    kv.budget = budget;
    auto opened = open_redis_port(at, kv, admin, 8, node.network(), {}, metrics);
    REQUIRE(opened.ok());
    small_port = std::move(*opened);
  }

  const std::shared_ptr<kv::ClientBudget> budget =
      std::make_shared<kv::ClientBudget>(node.loop(), 256_KiB);
  MetricRegistry metrics;
  std::unique_ptr<RedisPort> small_port;
};

TEST_CASE_METHOD(SmallNode, "redis connection: an open transaction times out only if it is large",
                 "[api][redis]") {
  const bool is_large = GENERATE(false, true);
  const auto client = visit();
  client->connection->send("MULTI\r\n" + resp({"SET", "k", Bytes(is_large ? 20_KiB : 10, 'v')}));
  world.run_for(29s);
  CHECK((budget->held_bytes() > 20_KiB) == is_large);
  world.run_for(2s);
  CHECK(budget->held_bytes() == 0);
  REQUIRE(std::exchange(client->received, "") == "+OK\r\n+QUEUED\r\n");
  client->connection->send("EXEC\r\n");
  world.run_for(100ms);
  CHECK(starts(client->received, is_large ? "-EXECABORT" : "*1\r\n+OK\r\n"));
  CHECK(coordinator.applies == (is_large ? 0 : 1));
}

TEST_CASE_METHOD(RedisWorld, "redis connection: a trickle does not extend the time of a command",
                 "[api][redis]") {
  const auto client = visit();
  client->connection->send("*2\r\n$4\r\nECHO\r\n$100\r\n");
  for (int second = 0; second < 29; ++second) {
    client->connection->send("x");
    world.run_for(1s);
  }
  CHECK_FALSE(client->closed);
  world.run_for(2s);
  CHECK(client->closed);
}

TEST_CASE_METHOD(RedisWorld, "redis connection: a protocol error follows the earlier replies",
                 "[api][redis]") {
  std::function<void(replication::ReadReply)> answer;
  coordinator.on_read = [&answer](auto, auto done) { answer = std::move(done); };
  const auto client = visit();
  client->connection->send("GET k\r\n*1\r\nx\r\nSET k v\r\n");
  world.run_for(100ms);
  REQUIRE(answer);
  CHECK(client->received.empty());
  replication::ReadReply missing;
  missing.outcome = replication::Outcome::Ok;
  answer(missing);
  world.run_for(100ms);
  CHECK(starts(client->received, "$-1\r\n-ERR Protocol error"));
  CHECK(client->closed);
  CHECK(coordinator.writes == 0);
}

TEST_CASE_METHOD(SmallNode,
                 "redis connection: an error tells what was written (the reply is too large)",
                 "[api][redis]") {
  coordinator.values["k"] = Bytes(300_KiB, 'v');
  const bool writes = GENERATE(false, true);
  const std::string replies = ask(writes ? "GETSET k new\r\nPING\r\n" : "GET k\r\nPING\r\n");
  CHECK(starts(replies, writes ? "-UNKNOWN written=maybe" : "-OVERLOADED"));
  CHECK(replies.ends_with("\r\n+PONG\r\n"));
  CHECK((coordinator.values["k"] == "new") == writes);
  CHECK(budget->held_bytes() == 0);
}

TEST_CASE_METHOD(SmallNode, "redis connection: it closes if the reply to SUBSCRIBE is too large",
                 "[api][redis]") {
  std::vector<Bytes> words = {"SUBSCRIBE"};
  for (int i = 0; i < 10'000; ++i) words.push_back(std::to_string(i));
  const auto client = visit();
  client->connection->send(resp(words) + "PING\r\n");
  world.run_for(1s);
  CHECK(starts(client->received, "-OVERLOADED"));
  CHECK_FALSE(fake::has(client->received, "pong"));
  CHECK(client->closed);
}

TEST_CASE_METHOD(RedisWorld, "redis connection: a subscriber that stops reading is dropped",
                 "[api][redis]") {
  const auto subscriber = visit();
  subscriber->connection->send("SUBSCRIBE news\r\n");
  world.run_for(100ms);
  subscriber->connection->set_reading(false);
  for (int i = 0; i < 16; ++i)
    REQUIRE(ask(resp({"PUBLISH", "news", Bytes(512_KiB, 'm')})) == ":1\r\n");
  world.run_for(20s);
  CHECK(ask("PUBLISH news m\r\n") == ":1\r\n");
  world.run_for(15s);
  CHECK(ask("PUBLISH news m\r\n") == ":0\r\n");
}

}  // namespace
}  // namespace parley::api
