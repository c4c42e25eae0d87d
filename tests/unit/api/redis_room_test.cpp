// How much the Redis port takes at once, and what becomes of the rest.
#include <map>

#include "tests/unit/api/redis_world.h"

namespace parley::api {
namespace {

using fake::has;
using fake::RedisWorld;
using fake::resp;
using fake::starts;
using fake::Visitor;

// Writes that are under way take all the room that there is for commands.
struct FullPort : RedisWorld {
  std::vector<std::unique_ptr<Visitor>> clients;
  std::vector<std::function<void()>> answers;
  std::map<Bytes, replication::Level> written;

  FullPort() : RedisWorld(200) {
    view->keyspaces.front().conflict_rule = membership::ConflictRule::LastWriterWins;
    coordinator.on_write = [this](const replication::WriteRequest& request, auto done) {
      written[request.key] = request.level;
      replication::WriteReply reply;
      reply.outcome = replication::Outcome::Ok;
      answers.push_back([done, reply] { done(reply); });
    };
    std::size_t left = 128_MiB;
    while (left > 0) {
      clients.push_back(visit());
      std::string commands;
      for (int i = 10; i < 110 && left > 0; ++i) {
        const std::size_t bytes = std::min<std::size_t>(left, 16'000);
        const Bytes key = "full" + std::to_string(i);
        commands += resp({"SET", key, Bytes(bytes - 3 - key.size(), 'x')});
        left -= bytes;
      }
      clients.back()->connection->send(commands);
      world.run_for(5ms);
    }
  }
  void make_room() {
    for (const auto& answer : std::exchange(answers, {})) answer();
    world.run_for(50ms);
  }
};

TEST_CASE("redis: commands wait while the coordinator is full, and none is refused",
          "[api][redis]") {
  RedisWorld w;
  w.view->keyspaces.front().conflict_rule = membership::ConflictRule::LastWriterWins;
  w.coordinator.full = true;
  const auto visitor = w.visit();
  visitor->connection->send("PING\r\nSET a 1\r\nSET b 2\r\n");
  w.world.run_for(1s);
  CHECK(visitor->received == "+PONG\r\n");
  CHECK(w.coordinator.writes == 0);
  w.coordinator.full = false;
  w.world.run_for(100ms);
  CHECK(visitor->received == "+PONG\r\n+OK\r\n+OK\r\n");
}

TEST_CASE("redis: a transaction is discarded if there was no room for one of its commands",
          "[api][redis]") {
  FullPort redis;
  CHECK(starts(redis.ask("SET a 1\r\n"), "-OVERLOADED written=no"));
  const auto client = redis.visit();
  client->connection->send("MULTI\r\nSET a 0\r\n");
  redis.world.run_for(50ms);
  redis.make_room();
  client->connection->send("SET a 1\r\nEXEC\r\n");
  redis.world.run_for(50ms);
  CHECK(has(client->received, "+QUEUED\r\n-EXECABORT "));
  CHECK(redis.coordinator.applies == 0);
  CHECK_FALSE(redis.written.contains("a"));
}

TEST_CASE("redis: a refused transaction ends though there is no room", "[api][redis]") {
  FullPort redis;
  CHECK(has(redis.ask("MULTI\r\nSET a 1\r\nEXEC\r\n"), "written=no; the first: OVERLOADED"));
  CHECK(redis.ask("MULTI\r\nDISCARD\r\n").ends_with("+OK\r\n"));
  CHECK(redis.ask("MULTI\r\nRESET\r\n").ends_with("+RESET\r\n"));
  const auto client = redis.visit();
  client->connection->send("QUIT\r\n");
  redis.world.run_for(50ms);
  CHECK(client->received == "+OK\r\n");
  CHECK(client->closed);
}

TEST_CASE("redis: the level is set though there is no room", "[api][redis]") {
  FullPort redis;
  const auto client = redis.visit();
  client->connection->send("PARLEY.LEVEL WRITE all\r\n");
  redis.world.run_for(50ms);
  CHECK(client->received == "+OK\r\n");
  redis.make_room();
  client->connection->send("SET a 1\r\n");
  redis.world.run_for(50ms);
  REQUIRE(redis.written.contains("a"));
  CHECK(redis.written["a"].kind == replication::Level::Kind::All);
}

TEST_CASE("redis: the receipt is that of a write for which there was no room", "[api][redis]") {
  FullPort redis;
  const auto client = redis.visit();
  client->connection->send("SET a 1\r\n");
  redis.world.run_for(50ms);
  redis.make_room();
  client->connection->send("PARLEY.RECEIPT\r\n");
  redis.world.run_for(50ms);
  CHECK(has(client->received, "{\"key\":\"a\",\"outcome\":\"not_written\""));
}

TEST_CASE("redis: a long command that finds no room is told so, and the next one is read",
          "[api][redis]") {
  FullPort redis;
  const std::string commands = resp({"SET", "a", Bytes(1'000'000, 'x')}) + "QUIT\r\n";
  const auto client = redis.visit();
  for (std::size_t at = 0; at < commands.size(); at += 300'000) {
    client->connection->send(commands.substr(at, 300'000));
    redis.world.run_for(50ms);
  }
  CHECK(starts(client->received, "-OVERLOADED written=no"));
  CHECK(client->received.ends_with("\r\n+OK\r\n"));
}

TEST_CASE("redis: what clients announce and do not send takes no room from others",
          "[api][redis]") {
  RedisWorld redis(32);
  std::vector<std::unique_ptr<Visitor>> slow;
  for (int i = 0; i < 20; ++i) {
    slow.push_back(redis.visit());
    slow.back()->connection->send("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$16770000\r\nx");
  }
  redis.world.run_for(50ms);
  CHECK(redis.ask(resp({"SET", "k", Bytes(900'000, 'x')})) == "+OK\r\n");
  CHECK_FALSE(slow.back()->closed);
  redis.world.run_for(31s);
  CHECK(slow.back()->closed);
}

TEST_CASE("redis: a client that has its answer may be silent for long", "[api][redis]") {
  RedisWorld redis;
  const auto client = redis.visit();
  client->connection->send(resp({"SET", "a", "1"}));
  redis.world.run_for(10min);
  CHECK_FALSE(client->closed);
  client->connection->send(resp({"GET", "a"}));
  redis.world.run_for(50ms);
  CHECK(client->received == "+OK\r\n$1\r\n1\r\n");
}

TEST_CASE("redis: a command of too many words is refused, and its connection goes on",
          "[api][redis]") {
  RedisWorld redis;
  std::vector<Bytes> words(17'001, "k");
  words.front() = "MGET";
  const std::string answer = redis.ask(resp(words) + resp({"PING"}));
  CHECK(starts(answer, "-TOOLARGE written=no: a command has at most 16384 arguments"));
  CHECK(answer.ends_with("\r\n+PONG\r\n"));
  words.resize(16'384);
  CHECK(starts(redis.ask(resp(words)), "*16383\r\n"));
}

}  // namespace
}  // namespace parley::api
