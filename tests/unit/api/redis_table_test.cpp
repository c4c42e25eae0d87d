// The commands of values/table.h on the Redis port: alone, in transactions and in scripts.
#include "api/redis/script_cache.h"
#include "tests/unit/api/redis_world.h"
#include "values/script/script.h"

namespace parley::api {
namespace {

using fake::has;
using fake::starts;
using replication::ApplyReply;
using replication::ApplyRequest;
using replication::Outcome;

// With one lasting connection. Commands end with a semicolon, and lines of answers with a blank.
struct Talk : fake::RedisWorld {
  std::unique_ptr<fake::Visitor> client = visit();

  std::string say(std::string commands) {
    std::ranges::replace(commands, ';', '\n');
    client->connection->send(commands + "\n");
    world.run_for(200ms);
    std::string answer = std::exchange(client->received, {});
    std::erase(answer, '\r');
    std::ranges::replace(answer, '\n', ' ');
    return answer;
  }
  void fail(Outcome outcome, ErrorCode code, const char* why = "why") {
    coordinator.on_apply = [this, outcome, code, why](const auto&, const auto& done) {
      ApplyReply reply;
      reply.outcome = outcome;
      reply.error = Error{code, why};
      node.loop().post([done, reply] { done(reply); });
    };
  }
};

TEST_CASE("redis table: only what depends on the value goes to the leader", "[api][redis]") {
  Talk redis;
  redis.say("SET k nx;SET nx v EX 9;SETEX k 9 v;GET k;EXPIRE k 9;PERSIST k;DEL k");
  CHECK(redis.coordinator.applies == 0);
  CHECK(redis.say("SET k 1 ex 9 nx;SET k 2 NX;INCR k;EXPIRE k 5 GT;SET k 7 GET;GETDEL k") ==
        "+OK $-1 :2 :0 $1 2 $1 7 ");
  CHECK(redis.say("INCR k 1") == "-ERR wrong number of arguments for 'incr' command ");
  CHECK(starts(redis.say("PARLEY.IDS id:a 1"), "$"));  // no double holds it
  CHECK(starts(redis.say("IDS id:a 1"), "-ERR unknown command"));
}

TEST_CASE("redis table: hashes and sets have the forms of each protocol", "[api][redis]") {
  Talk redis;
  const std::string reads = "HGETALL h;SMEMBERS s;HMGET h x";
  CHECK(redis.say("HSET h f v;SADD s m;" + reads) == ":1 :1 *2 $1 f $1 v *1 $1 m *1 $-1 ");
  redis.say("HELLO 3");
  CHECK(redis.say(reads) == "%1 $1 f $1 v ~1 $1 m *1 _ ");
}

TEST_CASE("redis table: plain commands take no hash for a string", "[api][redis]") {
  Talk redis;
  redis.say("HSET h f v;SADD s m;SET k v");
  CHECK(redis.say("TYPE h;TYPE s;MGET h k") == "+hash +set *2 $-1 $1 v ");
  CHECK(redis.say("SCAN 0 TYPE HASH;SCAN 0 TYPE string") == "*2 $1 0 *1 $1 h *2 $1 0 *1 $1 k ");
  redis.coordinator.on_write = [&](const auto&, const auto& done) {
    replication::WriteReply reply;
    reply.outcome = Outcome::Ok;
    reply.touched = {.values = 1, .type = ValueType::Hash};
    redis.node.loop().post([done, reply] { done(reply); });
  };
  for (const char* line : {"GET h", "STRLEN s", "GETEX h", "GETEX h EX 9"}) {
    CHECK(starts(redis.say(line), "-WRONGTYPE "));
  }
}

TEST_CASE("redis table: errors and receipts say whether anything was written", "[api][redis]") {
  Talk redis;
  CHECK(has(redis.say("INCR n;PARLEY.RECEIPT"), R"({"key":"n","outcome":"ok")"));
  CHECK(has(redis.say("SADD n m;PARLEY.RECEIPT"), R"({"key":"n","outcome":"not_written")"));
  redis.fail(Outcome::Unknown, ErrorCode::Unknown);
  for (const char* line : {"INCR k", "MULTI;INCR k;EXEC", "EVAL return 1 k"}) {
    CHECK(redis.say(line).ends_with("-UNKNOWN written=maybe: why "));
    CHECK(has(redis.say("PARLEY.RECEIPT"), R"({"key":"k","outcome":"unknown")"));
  }
  redis.fail(Outcome::NotWritten, ErrorCode::Unavailable);
  CHECK(redis.say("INCR k;HLEN k") == "-UNAVAILABLE written=no: why -UNAVAILABLE: why ");
}

TEST_CASE("redis table: transactions and scripts keep their place among commands of their key",
          "[api][redis]") {
  Talk redis;
  std::vector<Bytes> begun;
  redis.coordinator.on_apply = [&](const ApplyRequest& request, const auto&) {
    begun.push_back(request.key);
  };
  const std::string first = GENERATE("INCR a", "MULTI;INCR a;EXEC", "EVAL return 1 a");
  redis.say(first + ";MULTI;INCR b;EXEC;INCR a");
  CHECK(begun == std::vector<Bytes>{"a", "b"});
}

TEST_CASE("redis transaction: its commands are one request", "[api][redis]") {
  Talk redis;
  CHECK(redis.say("MULTI;EXEC;MULTI;INCR k;DISCARD;EXEC") ==
        "+OK *0 +OK +QUEUED +OK -ERR EXEC without MULTI ");
  redis.say("MULTI;MSET k 1;INCR k;PING;MGET k k;EXISTS k k;UNLINK k;SADD k m;MGET k;INCR k");
  CHECK(starts(redis.say("EXEC"), "*9 +OK :2 +PONG *2 $1 2 $1 2 :2 :1 :1 *1 $-1 -WRONGTYPE"));
  CHECK(redis.coordinator.applies == 1);
}

struct BatchTalk : Talk {
  BatchTalk() {
    view->redis_compat = true;
    coordinator.on_batch = [this](const replication::BatchRequest& request, const auto& done) {
      batches.push_back(request.writes);
      replication::BatchReply reply;
      reply.outcome = Outcome::Ok;
      node.loop().start_timer(node.loop().now() + 1ms, [done, reply] { done(reply); });
    };
  }
  static std::string set_many(int first, int count) {
    std::string line = "MSET";
    for (int i = first; i < first + count; ++i) line += " " + std::to_string(i) + " v";
    return line;
  }
  std::vector<std::vector<replication::WriteRequest>> batches;
};

TEST_CASE("redis transaction: several keys are one batch, with one write a key", "[api][redis]") {
  BatchTalk redis;
  redis.view->keyspaces[0].ttl_ms = 7;
  redis.say("MSET c old d old;MULTI;SET a 1 EX 5;SET a 2;SET b 1 EXAT 9000000000;PEXPIRE c 50");
  CHECK(redis.say("DEL d e;MGET a c d;EXEC") ==
        "+QUEUED +QUEUED *6 +OK +OK +OK :1 :1 *3 $1 2 $3 old $-1 ");
  CHECK(redis.say("MULTI;EXISTS c e;EXEC") == "+OK +QUEUED *1 :1 ");
  REQUIRE(redis.batches.size() == 1);
  const auto& writes = redis.batches[0];
  REQUIRE(writes.size() == 4);
  CHECK((writes[0].value == "2" && writes[0].expiry == Expiry::after(7ms)));
  CHECK(writes[1].expiry == Expiry::at({9'000'000'000'000}));
  CHECK((writes[2].touch == replication::Touch::Yes && writes[2].expiry == Expiry::after(50ms)));
  CHECK(writes[3].is_delete());
}

TEST_CASE("redis transaction: a pipeline of full batches is paced, not refused", "[api][redis]") {
  BatchTalk redis;
  std::string lines;
  for (int i = 0; i < 12; ++i) lines += "MULTI;" + BatchTalk::set_many(100 * i, 100) + ";EXEC;";
  CHECK_FALSE(has(redis.say(lines), "-"));
  CHECK(redis.batches.size() == 12);
}

TEST_CASE("redis transaction: thousands of keys are one batch", "[api][redis]") {
  BatchTalk redis;
  std::string lines = "MULTI;";
  for (int i = 0; i < 5000; ++i) lines += "SET " + std::to_string(i) + " v EX 60;";
  CHECK_FALSE(has(redis.say(lines + "EXEC"), "-"));
  REQUIRE(redis.batches.size() == 1);
  CHECK(redis.batches[0].size() == 5000);
}

TEST_CASE("redis transaction: what no batch can do is refused as a whole", "[api][redis]") {
  BatchTalk redis;
  for (const std::string line : {"INCR b", "SET b 1 nx", "EXPIRE b 1 GT", "HSET b f v", "GETDEL b",
                                 "EVAL_RO return 1 b", "PARLEY.IFABSENT b", "PARLEY.ADD b 1"}) {
    const std::string answer = redis.say("MULTI;SET a 1;" + line + ";EXEC");
    CHECK(has(answer, "-CROSSSLOT written=no"));
    CHECK(has(answer, line.substr(0, line.find(' ')) + " takes one key"));
  }
  CHECK(redis.coordinator.applies == 0);
  CHECK(has(redis.say("WATCH a;MULTI;MSET a 1 b 1;EXEC"), "with WATCH takes one key"));
  std::string reads;
  for (int i = 0; i < 1000; ++i) reads += "GET a;";
  CHECK(has(redis.say("MULTI;MSET a 1 b 1;" + reads + "EXEC"), "1000 commands on each key"));
  CHECK(has(redis.say("MULTI;" + BatchTalk::set_many(0, 5001) + ";EXEC"), "-TOOLARGE written=no"));
  redis.hold({{"x", "v1"}, {"y", "v2"}});
  // The refusal comes when the next transaction has begun, and must not end that one.
  CHECK(has(redis.say("MULTI;MSET a 1 b 1;EXEC;MULTI"), "+QUEUED -CONFLICT siblings=2 written=no"));
  CHECK(redis.say("SET a 1") == "+QUEUED ");
  CHECK(redis.batches.empty());
}

TEST_CASE("redis table: CRDTs have commands and types of their own", "[api][redis]") {
  Talk redis;
  CHECK(redis.say("PARLEY.ADD c 5;PARLEY.TOTAL c;PARLEY.ADDMEMBER s m;PARLEY.MEMBERS s") ==
        ":5 :5 :1 *1 $1 m ");
  CHECK(redis.say("TYPE c;TYPE s;MGET c s;SCAN 0 TYPE crdt-set") ==
        "+counter +crdt-set *2 $-1 $-1 *2 $1 0 *1 $1 s ");
  for (const char* line : {"GET c", "INCR c", "SMEMBERS s"})
    CHECK(starts(redis.say(line), "-WRONGTYPE"));
  redis.fail(Outcome::NotWritten, ErrorCode::InvalidArgument, "WRONGTYPE at the leader");
  CHECK(redis.say("INCR c") == "-WRONGTYPE at the leader ");
}

TEST_CASE("redis transaction: nothing is written (several keys, or a refused command)",
          "[api][redis]") {
  Talk redis;
  for (const char* lines : {"MULTI;SET a 1;GET b;EXEC", "MULTI;MSET a 1 b 2;EXEC",
                            "WATCH b;MULTI;SET a 1;EXEC", "EVAL return 2 a b"}) {
    CHECK(has(redis.say(lines), "-CROSSSLOT written=no"));
  }
  std::string many;
  for (int i = 0; i < 1000; ++i) many += "INCR a;";
  const std::vector<std::string> refused = {"INCR",     "LPUSH a 1",      "what",
                                            "SELECT 1", "PARLEY.SET a 1", many};
  for (const std::string& lines : refused) {
    CHECK(has(redis.say("MULTI;SET a 1;" + lines + ";SET a 2;EXEC"), "+QUEUED -EXECABORT "));
  }
  CHECK(has(redis.say("WATCH a b;MULTI;SET a 1;EXEC"), "-EXECABORT "));
  redis.fail(Outcome::NotWritten, ErrorCode::Unavailable);
  CHECK(has(redis.say("WATCH a;MULTI;SET a 1;EXEC"), "-EXECABORT "));
  CHECK(redis.coordinator.values.empty());
  CHECK(redis.say("MULTI;EXEC") == "+OK *0 ");
}

TEST_CASE("redis transaction: only a large queue has a timeout", "[api][redis]") {
  Talk redis;
  const bool is_large = GENERATE(false, true);
  redis.say("MULTI;SET a " + Bytes(is_large ? 20'000 : 1, 'x'));
  redis.world.run_for(1min);
  CHECK(starts(redis.say("EXEC"), is_large ? "-EXECABORT " : "*1 +OK"));
}

TEST_CASE("redis transaction: EXEC gives nil only if the watched key has changed", "[api][redis]") {
  Talk redis;
  CHECK(redis.say("WATCH k;MULTI;INCR k;EXEC").ends_with("*1 :1 "));
  CHECK(redis.say("WATCH k;INCR k;WATCH k;MULTI;INCR k;EXEC").ends_with("*-1 "));
  CHECK(redis.say("MULTI;INCR k;EXEC").ends_with("*1 :3 "));
  CHECK(redis.say("WATCH k;INCR k;UNWATCH;MULTI;INCR k;EXEC").ends_with("*1 :5 "));
  CHECK(
      has(redis.say("WATCH k;MULTI;PARLEY.IFABSENT k;INCR k;EXEC"), "-CONDITIONFAILED written=no"));
  CHECK(redis.say("WATCH k;INCR k;MULTI;PARLEY.IFPRESENT k;EXEC").ends_with("*-1 "));
  redis.say("WATCH k");
  redis.fail(Outcome::NotWritten, ErrorCode::ConditionFailed);  // in a newer node's words
  CHECK(redis.say("MULTI;INCR k;EXEC").ends_with("*-1 "));
}

TEST_CASE("redis transaction: reads ask a majority while a key is watched", "[api][redis]") {
  Talk redis;
  std::string levels;
  redis.coordinator.on_apply = [&](const ApplyRequest& request, const auto& done) {
    levels += to_text(request.level) + " ";
    redis.node.loop().post([done, reply = redis.coordinator.run(request)] { done(reply); });
  };
  redis.say("READONLY;HLEN k;WATCH k;HLEN k;UNWATCH;HLEN k;PARLEY.LEVEL READ serial;WATCH k");
  CHECK(levels == "one quorum quorum one serial ");
}

TEST_CASE("redis scripts: all connections know a script until it is flushed", "[api][redis]") {
  Talk redis;
  const std::string script = "return redis.call('incrby',KEYS[1],ARGV[1])";
  const std::string sha1 = values::script_sha1(script), run = "EVALSHA " + sha1 + " 1 k 2";
  CHECK(starts(redis.say(run), "-NOSCRIPT "));
  CHECK(redis.ask(fake::resp({"EVAL", script, "1", "k", "5"})) == ":5\r\n");
  CHECK(redis.say(run + ";SCRIPT EXISTS x " + sha1) == ":7 *2 :0 :1 ");
  CHECK(starts(redis.say("EVALSHA_RO " + sha1 + " 1 k 2"), "-ERR "));
  CHECK(starts(redis.say("SCRIPT FLUSH;" + run), "+OK -NOSCRIPT "));
  CHECK(starts(redis.say("SCRIPT LOAD ("), "-ERR Error compiling"));
  CHECK(starts(redis.say("EVAL return 1"), "-ERR Number of keys"));
}

TEST_CASE("redis scripts: their replies add no lines and no labels", "[api][redis]") {
  Talk redis;
  CHECK(redis.ask(fake::resp({"EVAL", "return {ok=ARGV[1]}", "0", "a\r\n:1"})) == "+a  :1\r\n");
  CHECK(redis.say("EVAL return{err=ARGV[1]} 0 'A x';EVAL return{err=ARGV[1]} 0 'B x'") ==
        "-A x -B x ");
  CHECK(has(redis.registry.render(), R"({command="EVAL",reason="other"} 2)"));
}

TEST_CASE("script cache: the least recently used script gives way", "[api][redis]") {
  const std::size_t padding = GENERATE(as<std::size_t>(), 0, 60_KiB);
  ScriptCache cache;
  const auto add = [&](std::size_t i) {
    return *cache.add("return " + std::to_string(i) + Bytes(padding, ' '));
  };
  const std::string used = add(0), unused = add(1);
  const std::size_t fit =
      padding == 0 ? ScriptCache::kMaxScripts : ScriptCache::kMaxBytes / padding;
  for (std::size_t i = 2; i <= fit; ++i) {
    cache.find(used);
    add(i);
  }
  CHECK(cache.find(used) != nullptr);
  CHECK(cache.find(unused) == nullptr);
}

}  // namespace
}  // namespace parley::api
