// The Redis port in the virtual world, before a coordinator of one value a key.
#include <set>
#include <sstream>
#include "api/kv/connection_room.h"

#include "ring/ring.h"
#include "tests/unit/api/redis_world.h"

namespace parley::api {
namespace {

using fake::has;
using fake::RedisWorld;
using fake::starts;
using fake::Visitor;
using replication::Outcome;

TEST_CASE("redis: plain commands read and write", "[api][redis]") {
  RedisWorld redis;
  CHECK(
      redis.ask("SET a 1\r\nget a\r\nGET b\r\nMSET b 2 c 3\r\nMGET a b x\r\nEXISTS a b x a\r\n") ==
      "+OK\r\n$1\r\n1\r\n$-1\r\n+OK\r\n*3\r\n$1\r\n1\r\n$1\r\n2\r\n$-1\r\n:3\r\n");
  CHECK(redis.ask("STRLEN a\r\nTYPE a\r\nTYPE x\r\nTTL a\r\nTTL x\r\nDEL a x\r\nGET a\r\n") ==
        ":1\r\n+string\r\n+none\r\n:-1\r\n:-2\r\n:1\r\n$-1\r\n");
  CHECK(redis.ask("PING\r\nPING x\r\nECHO y\r\nSELECT 4\r\nSELECT 5\r\nQUIT\r\nPING\r\n") ==
        "+PONG\r\n$1\r\nx\r\n$1\r\ny\r\n+OK\r\n-ERR DB index is out of range\r\n+OK\r\n");
}

TEST_CASE("redis: HELLO chooses the version of the protocol until RESET", "[api][redis]") {
  RedisWorld redis;
  const std::string third = redis.ask("HELLO 3\r\nSET a 1\r\nMGET a b\r\nRESET\r\nGET b\r\n");
  CHECK(starts(third, "%7\r\n$6\r\nserver\r\n$6\r\nparley\r\n"));
  CHECK(has(third, "$5\r\nproto\r\n:3\r\n"));
  CHECK(third.ends_with("+OK\r\n*2\r\n$1\r\n1\r\n_\r\n+RESET\r\n$-1\r\n"));
  CHECK(starts(redis.ask("HELLO 2\r\n"), "*14\r\n"));
  CHECK(redis.ask("HELLO 4\r\nGET b\r\n") == "-NOPROTO unsupported protocol version\r\n$-1\r\n");
}

TEST_CASE("redis: who has just come is not closed for the next one", "[api][redis]") {
  RedisWorld redis(2);
  const auto first = redis.visit(), second = redis.visit(), third = redis.visit();
  first->connection->send("PING\r\n");
  redis.world.run_for(100ms);
  CHECK(first->received == "+PONG\r\n");
  CHECK(starts(third->received, "-OVERLOADED "));
  redis.world.run_for(kFirstRequestMost);
  CHECK(redis.ask("PING\r\n") == "+PONG\r\n");  // the second one gives way
  CHECK(second->closed);
}

TEST_CASE("redis: what is refused writes nothing", "[api][redis]") {
  RedisWorld redis;
  for (const char* line :
       {"SET k v NX XX", "SET k v EX 0 NX", "SET k v what", "SET k", "MSET a 1 b", "INCRBY k x",
        "SETEX k 0 v", "EXPIRE k 5 GT LT", "LPUSH k v", "EVAL x 0", "FLUSHALL", "AUTH x",
        "nonsense k v", "PARLEY.SET k v LVL one", "PARLEY.SET k v LEVEL",
        "PARLEY.SET k v CONTEXT ?", "PARLEY.GET k METHOD DELETE", "PARLEY.DEL k VALUE v"}) {
    INFO(line);
    const std::string answer = redis.ask(std::string(line) + "\r\n");
    CHECK(starts(answer, "-"));
    CHECK(answer.find("\r\n") == answer.size() - 2);
  }
  CHECK(redis.coordinator.values.empty());
  CHECK(redis.coordinator.writes == 0);
}

TEST_CASE("redis: of several values none is chosen silently", "[api][redis]") {
  RedisWorld redis;
  redis.hold({{"1", "v1"}, {"2", "v2"}});
  const std::string all = redis.ask("GET k\r\nSET k 3\r\nDEL k\r\nMGET k\r\nEXISTS k\r\n");
  CHECK(starts(all, "-CONFLICT siblings=2: "));
  CHECK(has(all, "-CONFLICT siblings=2 written=no: "));
  CHECK(all.ends_with(":1\r\n"));
  const std::string refusal = redis.ask("PARLEY.SET k 3\r\n");
  CHECK(starts(refusal, "-CONFLICT written=no"));
  CHECK_FALSE(has(refusal, "Parley-Context"));  // a word of the HTTP API
  CHECK_FALSE(has(refusal, "?"));
  CHECK(redis.coordinator.writes == 0);
  CHECK(has(redis.ask("PARLEY.GET k\r\n"), "\"value\":\"2\""));
  CHECK(has(redis.ask("PARLEY.SET k 3 REPLACE\r\n"), "\"outcome\":\"ok\""));
  CHECK(redis.coordinator.writes == 1);
}

TEST_CASE("redis: each outcome of a write has words of its own", "[api][redis]") {
  RedisWorld redis;
  const auto answer = [&](Outcome outcome, ErrorCode code) {
    redis.coordinator.on_write = [&, outcome, code](auto, auto done) {
      replication::WriteReply reply;
      reply.outcome = outcome;
      if (outcome != Outcome::Ok) reply.error = Error{code, "why"};
      redis.node.loop().post([done, reply] { done(reply); });
    };
    return redis.ask("SET k v\r\n");
  };
  CHECK(answer(Outcome::Ok, {}) == "+OK\r\n");
  CHECK(answer(Outcome::NotWritten, ErrorCode::Unavailable) == "-UNAVAILABLE written=no: why\r\n");
  CHECK(answer(Outcome::Unknown, ErrorCode::Unknown) == "-UNKNOWN written=maybe: why\r\n");
  redis.view = nullptr;
  CHECK(starts(redis.ask("SET k v\r\n"), "-NOTREADY written=no retry_after_ms=500: "));
  CHECK(has(redis.ask("INFO\r\n"), "loading:1"));
}

TEST_CASE("redis: commands of one key follow each other, and answers keep their order",
          "[api][redis]") {
  RedisWorld redis;
  std::vector<Bytes> begun;
  std::vector<std::function<void()>> answers;
  redis.coordinator.on_read = [&](auto request, auto done) {
    begun.push_back(request.key);
    answers.push_back([done, key = request.key] {
      replication::ReadReply reply;
      reply.outcome = Outcome::Ok;
      reply.found = true;
      reply.values = {{key, "v"}};
      done(reply);
    });
  };
  const auto visitor = redis.visit();
  visitor->connection->send("GET a\r\nGET b\r\nGET a\r\nGET c\r\n");
  redis.world.run_for(50ms);
  CHECK(begun == std::vector<Bytes>{"a", "b"});
  answers[1]();
  redis.world.run_for(50ms);
  CHECK(visitor->received.empty());
  answers[0]();
  redis.world.run_for(50ms);
  CHECK(visitor->received == "$1\r\na\r\n$1\r\nb\r\n");
  CHECK(begun == std::vector<Bytes>{"a", "b", "a", "c"});
  redis.port.reset();  // with commands under way
  answers[2]();
  redis.world.run_for(50ms);
  CHECK(visitor->closed);
}

TEST_CASE("redis: a connection's levels hold for all its writes", "[api][redis]") {
  RedisWorld redis;
  std::vector<std::string> levels;
  redis.coordinator.on_write = [&](auto request, auto done) {
    const bool fsync = request.durability == storage::Durability::Fsync;
    levels.push_back(to_text(request.level) + (fsync ? "" : " in memory"));
    replication::WriteReply reply;
    reply.outcome = Outcome::Ok;
    redis.node.loop().post([done, reply] { done(reply); });
  };
  redis.ask(
      "SELECT 4\r\nSET a 1\r\nPARLEY.SET b 1\r\nPARLEY.LEVEL WRITE 2 DURABILITY memory\r\n"
      "SET c 1\r\nPARLEY.SET d 1\r\nPARLEY.SET e 1 LEVEL one DURABILITY fsync\r\n");
  std::sort(levels.begin(), levels.end());
  CHECK(levels == std::vector<std::string>{"2 in memory", "2 in memory", "all", "all", "one"});
}

TEST_CASE("redis: each key of a large command has time of its own", "[api][redis]") {
  RedisWorld redis;
  redis.view->keyspaces.front().conflict_rule = membership::ConflictRule::LastWriterWins;
  runtime::Loop& loop = redis.node.loop();
  Duration least = 1h;
  std::optional<Instant> failed, last;
  bool fails = false;
  const auto slow = [&](Instant deadline, auto answer) {
    least = std::min(least, Duration(deadline - loop.now()));
    last = deadline;
    loop.start_timer(loop.now() + 100ms, answer);
  };
  redis.coordinator.on_write = [&](const replication::WriteRequest& request, auto done) {
    slow(request.deadline, [&, done] {
      replication::WriteReply reply;
      reply.outcome = fails ? Outcome::Unknown : Outcome::Ok;
      if (fails && !failed) failed = loop.now();
      done(reply);
    });
  };
  redis.coordinator.on_read = [&](const replication::ReadRequest& request, auto done) {
    slow(request.deadline, [done] {
      replication::ReadReply reply;
      reply.outcome = Outcome::Ok;
      done(reply);
    });
  };
  const auto answer = [&](std::string command) {
    for (int i = 0; i < 2000; ++i) command += " k" + std::to_string(i);
    const auto visitor = redis.visit();
    visitor->connection->send(command + "\r\n");
    redis.world.run_for(20s);
    return visitor->received;
  };
  CHECK(answer("MSET") == "+OK\r\n");
  CHECK(answer("EXISTS") == ":0\r\n");
  CHECK(least >= 1900ms);
  // Where the cluster does not answer it ends soon.
  fails = true;
  CHECK(starts(answer("MSET"), "-PARTIAL "));
  REQUIRE(failed);
  CHECK(*last <= *failed + 2s);
}

TEST_CASE("redis: SCAN lists each key once (two of them share a cursor)", "[api][redis]") {
  RedisWorld redis;
  std::multiset<std::string> keys = {"k472091796", "k578810258"};
  REQUIRE(kWholeKeys.token_of(*keys.begin()) >> 11 == kWholeKeys.token_of(*keys.rbegin()) >> 11);
  for (int i = 0; i < 10; ++i) keys.insert("k" + std::to_string(i));
  for (const std::string& key : keys) redis.coordinator.values[key] = "v";
  const std::size_t count = GENERATE(range<std::size_t>(1, 13));
  CAPTURE(count);
  std::multiset<std::string> listed;
  std::string cursor = "0", word;
  for (std::size_t page = 0; page == 0 || cursor != "0"; ++page) {
    REQUIRE(page <= keys.size());
    std::istringstream answer(
        redis.ask(fake::resp({"SCAN", cursor, "COUNT", std::to_string(count)})));
    answer >> word >> word >> cursor >> word;  // the lengths are of no interest
    while (answer >> word >> word) listed.insert(word);
  }
  CHECK(listed == keys);
}

TEST_CASE("redis: keys are listed and counted", "[api][redis]") {
  RedisWorld redis;
  CHECK(redis.ask("SCAN 0\r\nDBSIZE\r\nKEYS *\r\n") == "*2\r\n$1\r\n0\r\n*0\r\n:0\r\n*0\r\n");
  for (int i = 0; i < 25; ++i) redis.coordinator.values["k" + std::to_string(i)] = "v";
  CHECK(redis.ask("DBSIZE\r\n") == ":25\r\n");
  CHECK(starts(redis.ask("KEYS k1*\r\n"), "*11\r\n"));
  const std::string page = redis.ask("SCAN 0\r\n");
  CHECK(has(page, "\r\n*10\r\n"));
  const std::string cursor = page.substr(page.find("\r\n", 5) + 2, 20);
  CHECK(has(redis.ask("SCAN " + cursor.substr(0, cursor.find('\r')) + " COUNT 100\r\n"),
            "$1\r\n0\r\n*15\r\n"));
  CHECK(has(redis.ask("SCAN 0 MATCH k?7 COUNT 100\r\n"), "*1\r\n$3\r\nk17\r\n"));
  CHECK(redis.ask("SCAN 0 TYPE list\r\n") == "*2\r\n$1\r\n0\r\n*0\r\n");
  for (const char* wrong : {"SCAN x", "SCAN 0 COUNT", "SCAN 0 COUNT 0", "SCAN 0 WHAT 1", "KEYS"}) {
    INFO(wrong);
    CHECK(starts(redis.ask(std::string(wrong) + "\r\n"), "-ERR "));
  }
  // Half of all tokens in the time that there is: twice as many keys.
  redis.coordinator.on_scan = [&](const replication::ScanRequest& request) {
    replication::ScanReply reply;
    reply.outcome = Outcome::Ok;
    reply.count = request.from == 0 ? 500 : 0;
    reply.next = Token{1} << 63;
    redis.world.run_for(1100ms);
    return reply;
  };
  const auto visitor = redis.visit();
  visitor->connection->send("DBSIZE\r\n");
  redis.world.run_for(3s);
  CHECK(visitor->received == ":1000\r\n");
}

TEST_CASE("redis: large values go a few at a time, however many commands came at once",
          "[api][redis]") {
  RedisWorld redis;
  const Bytes value(500'000, 'x');
  std::vector<std::function<void()>> answers;
  redis.coordinator.on_write = [&](auto, auto done) {
    replication::WriteReply reply;
    reply.outcome = Outcome::Ok;
    answers.push_back([done, reply] { done(reply); });
  };
  redis.coordinator.on_read = [&](auto, auto done) {
    replication::ReadReply reply;
    reply.outcome = Outcome::Ok;
    reply.found = true;
    reply.values = {{value, "v"}};
    answers.push_back([done, reply] { done(reply); });
  };
  redis.view->keyspaces.front().conflict_rule = membership::ConflictRule::LastWriterWins;
  const auto visitor = redis.visit();
  // How many were under way at the most until the last one was answered.
  const auto most_of = [&](const std::string& before, const std::string& after) {
    std::string all;
    for (int i = 10; i < 70; ++i) all += before + std::to_string(i) + after;
    visitor->connection->send(all);
    std::size_t most = 0, answered = 0;
    for (redis.world.run_for(1s); !answers.empty(); redis.world.run_for(1s)) {
      most = std::max(most, answers.size());
      answered += answers.size();
      for (const auto& answer : std::exchange(answers, {})) answer();
    }
    CHECK(answered == 60);
    return most;
  };
  CHECK(most_of("SET k", " \"" + Bytes(50'000, 'x') + "\"\r\n") == 60);
  CHECK(most_of("*3\r\n$3\r\nSET\r\n$2\r\n", "\r\n$500000\r\n" + value + "\r\n") == 8);
  CHECK(most_of("GET k", "\r\n") == 15);  // nobody knows before how large they are
}

TEST_CASE("redis: a pipeline at one keeps its order (some reads end inside their call)",
          "[api][redis]") {
  RedisWorld redis;
  redis.coordinator.on_read = [&](const auto& request, const auto& done) {
    CHECK(request.at_once);
    replication::ReadReply reply;
    reply.outcome = Outcome::Ok;
    reply.found = true;
    reply.values = {{request.key, "v"}};
    if (!request.key.ends_with('7')) return done(reply);
    redis.node.loop().post([done, reply] { done(reply); });
  };
  std::string lines = "SELECT 1\r\n", expected = "+OK\r\n";
  for (int i = 1000; i < 4000; ++i) {
    lines += "GET " + std::to_string(i) + "\r\n";
    expected += "$4\r\n" + std::to_string(i) + "\r\n";
  }
  CHECK(redis.ask(lines) == expected);
}

TEST_CASE("redis: clients recognize what they are told about themselves", "[api][redis]") {
  RedisWorld redis;
  CHECK(redis.ask("CLIENT GETNAME\r\nCLIENT SETNAME me\r\nCLIENT GETNAME\r\n") ==
        "$-1\r\n+OK\r\n$2\r\nme\r\n");
  CHECK(redis.ask("COMMAND GETKEYS get k\r\n") == "-NOTSUPPORTED COMMAND GETKEYS\r\n");
  CHECK(redis.ask("SET k\r\nMSET a 1 b\r\n") ==
        "-ERR wrong number of arguments for 'set' command\r\n"
        "-ERR wrong number of arguments for 'mset' command\r\n");
  // ioredis goes on when it reads these words, and others name the right error.
  const std::string no_password =
      "-ERR AUTH <password> called without any password configured for the default user. "
      "Are you sure your configuration is correct?\r\n";
  CHECK(redis.ask("AUTH x\r\nHELLO 3 AUTH default x\r\n") == no_password + no_password);
}

TEST_CASE("redis: a command of Redis that is not served is refused by its name", "[api][redis]") {
  RedisWorld redis;
  for (const char* name : {"REPLICAOF", "MONITOR", "LLEN", "SUNION", "ZRANGE", "XREAD", "GETBIT",
                           "OBJECT", "FCALL_RO", "BITOP"}) {
    INFO(name);
    CHECK(starts(redis.ask(std::string(name) + " a b\r\n"), "-NOTSUPPORTED " + std::string(name)));
  }
  CHECK(redis.ask("CLUSTER INFO\r\n") == "-ERR This instance has cluster support disabled\r\n");
  CHECK(starts(redis.ask("nonsense\r\n"), "-ERR unknown command 'NONSENSE'"));
  CHECK(redis.ask("SET a 1\r\nEXPIRETIME a\r\nPEXPIRETIME x\r\n") == "+OK\r\n:-1\r\n:-2\r\n");
}

TEST_CASE("redis: COMMAND tells what is served", "[api][redis]") {
  RedisWorld redis;
  const std::string get = "*6\r\n$3\r\nget\r\n:2\r\n*1\r\n+readonly\r\n:1\r\n:1\r\n:1\r\n";
  const std::string mset = "*6\r\n$4\r\nmset\r\n:-3\r\n*1\r\n+write\r\n:1\r\n:-1\r\n:2\r\n";
  const std::string set = "*6\r\n$3\r\nset\r\n:-3\r\n*1\r\n+write\r\n:1\r\n:1\r\n:1\r\n";
  const std::string ping = "*6\r\n$4\r\nping\r\n:-1\r\n*0\r\n:0\r\n:0\r\n:0\r\n";
  CHECK(redis.ask("COMMAND INFO get mset lpush SET ping\r\n") ==
        "*5\r\n" + get + mset + "$-1\r\n" + set + ping);
  const std::string count = redis.ask("COMMAND COUNT\r\n").substr(1);
  const std::string all = redis.ask("COMMAND\r\n"), names = redis.ask("COMMAND LIST\r\n");
  CHECK(starts(all, "*" + count));
  CHECK(has(all, get));
  CHECK(starts(names, "*" + count));
  CHECK(has(names, "$4\r\nmget\r\n"));
  CHECK(starts(redis.ask("COMMAND DOCS\r\n"), "*" + std::to_string(2 * std::stoi(count)) + "\r\n"));
  CHECK(redis.ask("COMMAND DOCS lpush Get\r\n") ==
        "*2\r\n$3\r\nget\r\n" +
            fake::resp({"summary", "Reads the value of a key.", "group", "string"}));
}

TEST_CASE("redis: who is no Redis client is told so, or cut off", "[api][redis]") {
  RedisWorld redis(3);
  const auto page = redis.visit();
  page->connection->send("POST / HTTP/1.1\r\nHost: x\r\n\r\nSET k v\r\n");
  redis.world.run_for(100ms);
  CHECK(page->closed);
  CHECK(page->received.empty());
  const auto strange = redis.visit();
  strange->connection->send("*1\r\nx\r\n");
  redis.world.run_for(100ms);
  CHECK(starts(strange->received, "-ERR Protocol error"));
  CHECK(strange->closed);
  std::vector<std::unique_ptr<Visitor>> idle;
  idle.reserve(20);
  for (int i = 0; i < 20; ++i) idle.push_back(redis.visit());
  redis.world.run_for(kFirstRequestMost);
  CHECK(redis.ask("PING\r\n") == "+PONG\r\n");
  CHECK(redis.coordinator.writes == 0);
  redis.port->drain();
  redis.world.run_for(kFirstRequestMost);
  for (const auto& one : idle) CHECK(one->closed);
}

TEST_CASE("redis: a client that reads nothing is served no more", "[api][redis]") {
  RedisWorld redis;
  redis.hold({{Bytes(100'000, 'x'), "v"}});
  const auto deaf = redis.visit();
  deaf->connection->set_reading(false);
  std::string gets;
  for (int i = 0; i < 5000; ++i) gets += "GET k" + std::to_string(i) + "\r\n";
  deaf->connection->send(gets);
  redis.world.run_for(20s);
  CHECK(redis.coordinator.reads < 600);
  redis.world.run_for(20s);
  CHECK(redis.port->calls_under_way() == 0);
  CHECK(redis.ask("PING\r\n") == "+PONG\r\n");
}

TEST_CASE("redis: a subcommand with wrong arguments is refused", "[api][redis]") {
  RedisWorld redis;
  for (const char* line : {"CLIENT ID junk", "CLIENT INFO x", "CLIENT GETNAME x", "CLIENT SETNAME",
                           "CLIENT SETINFO lib-name", "COMMAND COUNT x", "CONFIG GET"}) {
    INFO(line);
    CHECK(starts(redis.ask(std::string(line) + "\r\n"), "-ERR wrong number of arguments for '"));
  }
  CHECK(starts(redis.ask("CLIENT SETINFO a b\r\n"), "-ERR Unrecognized option"));
  CHECK(redis.ask("CLIENT SETINFO lib-name a\r\nCLIENT SETINFO LIB-VER 1\r\nCONFIG GET save\r\n") ==
        "+OK\r\n+OK\r\n*0\r\n");
}

TEST_CASE("redis: the name of a client is kept whole, or refused", "[api][redis]") {
  RedisWorld redis;
  const std::string longest(1024, 'n'), get = "CLIENT GETNAME\r\n";
  CHECK(redis.ask("CLIENT SETNAME " + longest + "\r\n" + get) ==
        "+OK\r\n$1024\r\n" + longest + "\r\n");
  for (const char* command : {"CLIENT SETNAME ", "HELLO 2 SETNAME "}) {
    for (const std::string& name : {longest + "n", std::string("\"two words\"")}) {
      const std::string answer = redis.ask(command + name + "\r\n" + get);
      CHECK(starts(answer, "-ERR Client names "));
      CHECK(answer.ends_with("\r\n$-1\r\n"));
    }
  }
}

TEST_CASE("redis: the database, READONLY and READWRITE choose the levels", "[api][redis]") {
  RedisWorld redis;
  auto& keyspace = redis.view->keyspaces.front();
  keyspace.conflict_rule = membership::ConflictRule::LastWriterWins;  // no write reads first
  keyspace.read_level = replication::level_code(*replication::parse_level("3"));
  keyspace.write_level = replication::level_code(*replication::parse_level("2"));
  std::vector<std::string> levels;
  const auto note = [&](const auto& request, const auto& done) {
    levels.push_back(to_text(request.level));
    redis.node.loop().post([done] { done({}); });
  };
  redis.coordinator.on_read = note;
  redis.coordinator.on_write = note;
  const auto check = [&](const std::string& lines, const std::string& read,
                         const std::string& write) {
    INFO(lines);
    levels.clear();
    redis.ask(lines + "\r\nGET k\r\nMGET k\r\nEXISTS k\r\nPARLEY.GET k\r\nSET k v\r\n");
    CHECK(levels == std::vector<std::string>{read, read, read, read, write});
  };
  const std::vector<std::pair<std::string, std::string>> databases = {
      {"3", "2"}, {"one", "one"}, {"quorum", "quorum"}, {"one", "quorum"}, {"one", "all"}};
  for (std::size_t i = 0; i < databases.size(); ++i) {
    const auto& [read, write] = databases[i];
    const std::string select = "SELECT " + std::to_string(i);
    check(select, read, write);
    check(select + "\r\nREADONLY", "one", write);
    check(select + "\r\nREADONLY\r\nREADWRITE", read, write);
    check("READONLY\r\n" + select, read, write);
    check(select + "\r\nREADONLY\r\nRESET", "3", "2");
  }
}

}  // namespace
}  // namespace parley::api
