// What the Redis port tells of earlier writes of a connection: the receipt, and WAIT.
#include "api/json/result_json.h"
#include "replication/read/read_reply.h"
#include "tests/unit/api/redis_world.h"

namespace parley::api {
namespace {

using fake::has;
using fake::RedisWorld;
using fake::resp;
using replication::Dot;
using replication::Outcome;

// Of the last write that these lines make.
Json receipt_after(RedisWorld& redis, const std::string& lines) {
  const std::string all = redis.ask(lines + "PARLEY.RECEIPT\r\n");
  INFO(all);
  REQUIRE(has(all, "\r\n{"));
  return Json::parse(all.substr(all.rfind("\r\n{")));
}

TEST_CASE("redis: the receipt is that of the last write, also if it was refused", "[api][redis]") {
  RedisWorld redis;
  const auto told = [&](const std::string& lines) {
    const Json receipt = receipt_after(redis, lines);
    return receipt.value("key", "") + " " + receipt.value("outcome", "") + " " +
           receipt.value("error", "").substr(0, 8);
  };
  CHECK(told("SET a 1\r\n") == "a ok ");
  CHECK(told("SET a 1\r\nSET b 1 NX XX\r\n") == "b not_written ERR synt");
  CHECK(told("SET a 1\r\nMULTI\r\nSET b 1\r\nDISCARD\r\n") == "b not_written QUEUED w");
  CHECK(told("SET a 1\r\nPARLEY.SET b 1 LVL one\r\n") == "b not_written ERR synt");
  const std::string none = redis.ask("GET a\r\nPARLEY.RECEIPT\r\n");
  CHECK(none.ends_with("$-1\r\n"));

  redis.hold({{"1", "v1"}, {"2", "v2"}});
  const std::string first = "PARLEY.SET a 1 BLIND\r\n";
  CHECK(told(first + "SET b 1\r\n") == "b not_written CONFLICT");
  CHECK(told(first + "DEL b\r\n") == "b not_written CONFLICT");
  CHECK(told(first + "PARLEY.SET b 1\r\n") == "b not_written CONFLICT");
  CHECK(told(first) == "a ok ");
}

TEST_CASE("redis: the receipt is that of the last command, whichever ended last", "[api][redis]") {
  RedisWorld redis;
  redis.view->keyspaces.front().conflict_rule = membership::ConflictRule::LastWriterWins;
  redis.coordinator.on_write = [&](const replication::WriteRequest& request, auto done) {
    replication::WriteReply reply;
    reply.outcome = request.key == "lost" ? Outcome::Unknown : Outcome::Ok;
    const Duration late = request.key == "slow" ? 50ms : 5ms;
    redis.node.loop().start_timer(redis.node.loop().now() + late, [done, reply] { done(reply); });
  };
  CHECK(receipt_after(redis, "SET slow 1\r\nSET b 1\r\n").at("key") == "b");
  const Json several = receipt_after(redis, "MSET a 1 lost 1 slow 1\r\n");
  CHECK(several.at("key") == "lost");  // what matters most
  CHECK(several.at("outcome") == "unknown");
}

TEST_CASE("redis: the receipt is that of a write which went no further than the port",
          "[api][redis]") {
  RedisWorld redis;
  const auto told = [&](const std::string& refused) {
    const Json receipt = receipt_after(redis, "SET a 1\r\n" + refused);
    CHECK(receipt.at("version") == "");
    return receipt.value("key", "") + " " + receipt.value("outcome", "") + " " +
           receipt.value("error", "").substr(0, 12);
  };
  CHECK(told(resp({"SET", "b", Bytes(17_MiB, 'x')})) == "b not_written TOOLARGE wri");
  std::vector<Bytes> pairs{"MSET"};
  for (int i = 0; i < 9000; ++i) pairs.insert(pairs.end(), {"b" + std::to_string(i), "1"});
  CHECK(told(resp(pairs)) == "b0 not_written TOOLARGE wri");
  for (const char* line : {"RENAME b c", "SETBIT b 1 1", "LPUSH b 1"}) {
    CHECK(told(std::string(line) + "\r\n") == "b not_written NOTSUPPORTED");
  }
  for (const char* line : {"FLUSHALL", "FCALL x 0", "LMPOP 1 b LEFT"}) {  // it names no key there
    CHECK(told(std::string(line) + "\r\n") == " not_written NOTSUPPORTED");
  }
  for (const char* read : {"LLEN b", "SMEMBERS b", "MONITOR", "nonsense b"}) {
    CHECK(receipt_after(redis, "SET a 1\r\n" + std::string(read) + "\r\n").at("key") == "a");
  }
}

// Three replicas, of which one has a write when it is answered.
struct Replicas : RedisWorld {
  std::size_t up = 3;
  Duration copied_after{};  // the others have it then
  std::size_t asked = 0;
  std::uint8_t later_writers = 0;  // Each of them has replaced the value before it.
  std::map<Bytes, std::pair<Dot, Instant>> written;

  Replicas() {
    view->cluster_key = Bytes(32, 'k');
    view->keyspaces.front().conflict_rule = membership::ConflictRule::LastWriterWins;
    coordinator.on_write = [this](const replication::WriteRequest& request, auto done) {
      Dot& dot = written[request.key].first;
      dot.actor.storage.octets.back() = 7;
      ++dot.counter;
      written[request.key].second = node.loop().now() + copied_after;
      replication::WriteReply reply;
      reply.outcome = Outcome::Ok;
      reply.version = to_text(dot);
      reply.replicas.resize(3);
      reply.replicas.front().state = replication::ReplicaState::Durable;
      node.loop().post([done, reply] { done(reply); });
    };
    coordinator.on_read = [this](const replication::ReadRequest& request, auto done) {
      node.loop().post([done, reply = read(request)] { done(reply); });
    };
  }
  // Those that are asked agree; the one that had the write first is asked last.
  replication::ReadReply read(const replication::ReadRequest& request) {
    ++asked;
    replication::ReadReply reply;
    if (request.level.number > up) return reply;
    reply.outcome = Outcome::Ok;
    reply.agreed = request.level.number;
    const auto& [dot, copied] = written[request.key];
    if (node.loop().now() < copied) return reply;
    replication::VersionSet set;
    set.write({}, {dot, false, {}, "v"});
    for (std::uint8_t i = 1; i <= later_writers; ++i)
      set.write(set.context(), {{{StorageId{{i}}, 0}, 1}, false, {}, "later"});
    reply.context = replication::read_reply(*view, request, set, {})->context;
    return reply;
  }
};

TEST_CASE("redis: WAIT tells on how many more disks a write is", "[api][redis]") {
  Replicas redis;
  CHECK(redis.ask("WAIT 1 100\r\n") == ":0\r\n");
  CHECK(redis.ask("SET k v\r\nWAIT 1 100\r\n") == "+OK\r\n:1\r\n");
  CHECK(redis.ask("SET k v\r\nWAIT 2 100\r\n") == "+OK\r\n:2\r\n");
  CHECK(redis.ask("SET k v\r\nWAIT 3 100\r\n") == "+OK\r\n:2\r\n");  // there are no more
  CHECK(redis.ask("PARLEY.SET k v BLIND\r\nWAIT 2 100\r\n").ends_with("\r\n:2\r\n"));
  CHECK(redis.ask("SET k v\r\nWAITAOF 1 2 100\r\n") == "+OK\r\n*2\r\n:1\r\n:2\r\n");
  CHECK(redis.ask("WAIT x 1\r\nWAITAOF 1 1\r\n").find(':') == std::string::npos);
}

TEST_CASE("redis: WAIT counts the disks of a replaced write (a key with many actors)",
          "[api][redis]") {
  Replicas redis;
  redis.later_writers = 60;
  CHECK(redis.ask("SET k v\r\nWAIT 2 100\r\n") == "+OK\r\n:2\r\n");
  redis.copied_after = 1h;
  CHECK(redis.ask("SET k v\r\nWAIT 2 100\r\n") == "+OK\r\n:0\r\n");
}

TEST_CASE("redis: WAIT counts the disks that there are, though a node is down", "[api][redis]") {
  Replicas redis;
  redis.up = 2;
  for (const char* wanted : {"1", "2", "3"}) {
    INFO(wanted);
    CHECK(redis.ask("SET k v\r\nWAIT " + std::string(wanted) + " 100\r\n") == "+OK\r\n:1\r\n");
  }
}

TEST_CASE("redis: WAIT waits for what is on its way, and no longer than it was told",
          "[api][redis]") {
  Replicas redis;
  const auto answer_after = [&](const std::string& line, Duration patience) {
    const auto visitor = redis.visit();
    visitor->connection->send("SET k v\r\n" + line + "\r\n");
    redis.world.run_for(patience);
    return visitor->received;
  };
  redis.copied_after = 300ms;
  CHECK(answer_after("WAIT 1 1000", 200ms) == "+OK\r\n");
  CHECK(answer_after("WAIT 1 1000", 400ms) == "+OK\r\n:1\r\n");
  redis.copied_after = 1h;
  CHECK(answer_after("WAIT 1 500", 400ms) == "+OK\r\n");
  CHECK(answer_after("WAIT 1 500", 600ms) == "+OK\r\n:0\r\n");
}

TEST_CASE("redis: WAIT is about every write since the last one", "[api][redis]") {
  Replicas redis;
  const auto visitor = redis.visit();
  const auto ask = [&](const std::string& lines) {
    visitor->connection->send(lines);
    redis.world.run_for(300ms);
    return std::exchange(visitor->received, {});
  };
  std::string same, many;
  for (int i = 0; i < 200; ++i) {
    same += "SET k " + std::to_string(i) + "\r\n";
    many += "SET k" + std::to_string(i) + " v\r\n";
  }
  CHECK(ask(same + "WAIT 2 100\r\n").ends_with("\r\n:2\r\n"));
  redis.asked = 0;
  CHECK(ask("WAIT 2 100\r\n") == ":2\r\n");  // it is known already
  CHECK(redis.asked == 0);
  redis.copied_after = 1h;
  CHECK(ask("SET other v\r\nWAIT 2 100\r\n") == "+OK\r\n:0\r\n");
  redis.copied_after = {};
  CHECK(ask(many + "WAIT 2 100\r\n").ends_with("\r\n:0\r\n"));  // too many to ask for
  CHECK(ask("SET k v\r\nWAIT 2 100\r\n") == "+OK\r\n:2\r\n");
}

}  // namespace
}  // namespace parley::api
