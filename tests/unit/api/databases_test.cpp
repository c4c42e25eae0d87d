// Redis databases as keyspaces, and the rights, default TTL and metrics of each keyspace.
#include "api/kv/keyspace_metrics.h"
#include "tests/unit/api/secured_world.h"

namespace parley::fake {
namespace {

struct Databases : SecuredWorld {
  Databases() {
    view->redis_compat = true;
    coordinator.store.on_write = [this](const replication::WriteRequest& request,
                                        const auto& done) {
      written.push_back(request);
      replication::WriteReply reply;
      reply.outcome = replication::Outcome::Ok;
      node.loop().post([done, reply] { done(reply); });
    };
  }
  std::unique_ptr<Visitor> connect(const std::string& user = "admin") {
    auto visitor = visit(kRedisPort);
    REQUIRE(ask(*visitor, resp({"AUTH", password(user)})) == "+OK\r\n");
    return visitor;
  }
  // Sends the lines as one pipeline. The lines of the answers are joined by blanks.
  std::string say(Visitor& visitor, const std::string& lines) {
    std::string answer = ask(visitor, lines + "\n");
    std::erase(answer, '\r');
    std::ranges::replace(answer, '\n', ' ');
    return answer;
  }
  std::string say(const std::string& lines, const std::string& user = "admin") {
    return say(*connect(user), lines);
  }
  KeyspaceId id(std::string_view name) const {
    REQUIRE(view->keyspace(name) != nullptr);
    return view->keyspace(name)->id;
  }

  std::vector<replication::WriteRequest> written;
};

TEST_CASE("databases: each command of a pipeline goes to its own keyspace", "[api][databases]") {
  Databases node;
  CHECK(
      node.say("SELECT 15\nSET a 1\nSELECT 1\nSET b 1\nFLUSHDB async\nSET c 1\nSELECT 0\nSET d 1\n"
               "SELECT 3\nFLUSHDB\nFLUSHDB now\nSELECT 16\nCONFIG GET x DATA*") ==
      "+OK +OK +OK +OK +OK +OK +OK +OK +OK +OK -ERR syntax error -ERR DB index is out of range "
      "*2 $9 databases $2 16 ");
  REQUIRE(node.written.size() == 4);
  CHECK(node.written[0].keyspace == node.id("db15"));
  CHECK(node.view->keyspace(node.written[1].keyspace)->is_truncated);
  CHECK(node.written[2].keyspace == node.id("db1"));
  CHECK(node.written[3].keyspace == node.id("default"));
  CHECK(node.view->keyspace("db1")->conflict_rule == membership::ConflictRule::LastWriterWins);
  CHECK(node.view->keyspace("db3") == nullptr);
}

TEST_CASE("databases: clients share a creation, but no flush that began before they asked",
          "[api][databases]") {
  const bool flushes = GENERATE(false, true);
  Databases node;
  const std::array clients = {node.connect(), node.connect(), node.connect()};
  for (const auto& one : clients)
    one->connection->send(flushes ? "SELECT 0\nFLUSHDB\n" : "SELECT 1\nSET k v\n");
  for (const auto& one : clients) CHECK(node.ask(*one, "") == "+OK\r\n+OK\r\n");
  CHECK(node.proposer.calls == (flushes ? 2 : 1));
}

TEST_CASE("databases: errors say what may have changed (no majority answers)", "[api][databases]") {
  Databases node;
  node.proposer.outcome = Error{ErrorCode::Unknown, "timed out"};
  const std::string answers = node.say("SELECT 1\nGET k\nSET k v\nSELECT 0\nSET k v\nFLUSHDB");
  CHECK(starts(answers, "+OK -UNAVAILABLE: the keyspace db1"));
  CHECK(has(answers, " -UNAVAILABLE written=no: the keyspace db1"));
  CHECK(answers.ends_with(" +OK +OK -UNKNOWN written=maybe: timed out "));
  CHECK(node.proposer.calls == 2);
  CHECK(node.written.size() == 1);
  node.proposer.outcome = Done{};
  CHECK(node.say("SELECT 1\nSET k v") == "+OK +OK ");
}

TEST_CASE("databases: a read finds nothing (flushes erase its keyspace meanwhile)",
          "[api][databases]") {
  Databases node;
  const auto erase = [&node] {
    ++node.view->keyspaces[0].id.octets[1];
    return Error{ErrorCode::NotFound, "no such keyspace"};
  };
  node.coordinator.store.on_read = [&](const auto&, const auto& done) {
    node.node.loop().post([&erase, done] { done(api::kv::refused_read(erase(), {})); });
  };
  node.coordinator.store.on_scan = [&](const auto&) {
    replication::ScanReply page;
    page.error = erase();
    return page;
  };
  CHECK(node.say("GET k\nDBSIZE\nSCAN 7") == "$-1 :0 *2 $1 0 *0 ");
}

TEST_CASE("databases: open connections follow the setting", "[api][databases]") {
  Databases node;
  const auto low = node.connect(), high = node.connect();
  CHECK(node.say(*low, "SELECT 1\nSET k v") == "+OK +OK ");
  CHECK(node.say(*high, "SELECT 9") == "+OK ");
  node.view->redis_compat = false;
  CHECK(starts(node.say(*low, "SET k v\nCONFIG GET *\nCOMMAND INFO flushdb\nFLUSHDB"),
               "+OK *0 *1 $-1 -NOTSUPPORTED"));
  CHECK(starts(node.say(*high, "SET k v"), "-ERR DB index is out of range written=no"));
  REQUIRE(node.written.size() == 2);
  CHECK(to_text(node.written[0].level) == "quorum");
  CHECK(to_text(node.written[1].level) == "one");
  CHECK(node.written[1].keyspace == node.id("default"));
}

TEST_CASE("databases: a right outlasts a flush, and covers no other keyspace", "[api][databases]") {
  Databases node;
  node.view->keyspaces[1].name = "db1";
  CHECK(node.say("SELECT 1\nFLUSHDB\nFLUSHDB\nSET k v", "neighbour") == "+OK +OK +OK +OK ");
  CHECK(starts(node.say("SELECT 1\nFLUSHALL", "neighbour"), "+OK -NOPERM written=no"));
  CHECK(starts(node.say("SELECT 2\nGET k", "neighbour"), "+OK -NOPERM"));
  CHECK(node.proposer.calls == 2);
  node.coordinator.store.values["k"] = "v";
  CHECK(node.say("INFO keyspace", "neighbour")
            .ends_with("# Keyspace db1:keys=1,expires=0,avg_ttl=0  "));

  // It is dropped and created anew while a flush is being proposed.
  const auto client = node.connect("neighbour");
  client->connection->send("SELECT 1\nFLUSHDB\n");
  node.world.run_for(10ms);
  node.view->keyspaces[1] = {.id = {{9}}, .name = "db1"};
  CHECK(starts(node.ask(*client, ""), "+OK\r\n-NOTREADY written=no"));
  CHECK(starts(node.say(*client, "GET k"), "-NOPERM"));
}

TEST_CASE("default TTL: only puts that name no expiry get it", "[api][databases]") {
  Databases node;
  node.view->keyspaces[0].ttl_ms = 7;
  node.say("SET k v\nSET k v PX 5\nPARLEY.SET k v TTL never\nPERSIST k");
  const auto send = [&node](const char* line, const char* body) {
    node.ask(*node.visit(kApiPort), http_request(line, "Bearer " + node.password("admin"), body));
  };
  send("PUT /v1/default/k", "v");
  send("PUT /v1/default/k?ttl=never", "v");
  send("PUT /v1/other/k", "v");
  send("DELETE /v1/default/k?blind", "");
  send("POST /v1/default?format=jsonl&replace",
       R"({"key":"k","values":[{"value":"a"},{"value":"b","ttl":"never"},{"value":"c"}]})");
  std::string ttls;
  for (const auto& one : node.written) ttls += std::to_string(one.expiry.millis) + " ";
  CHECK(ttls == "7 5 0 0 7 0 0 0 7 0 7 ");
}

TEST_CASE("keyspace metrics: they outlast a truncation, and go with the keyspace",
          "[api][databases]") {
  Databases node;
  replication::KeyspaceCounts counts([&node] { return node.view; });
  const auto count = [&counts](const KeyspaceId& id) {
    counts.ended(id, replication::RequestCounts::Op::Write, replication::Outcome::Ok, 1s);
  };
  const auto text = [&] { return api::kv::keyspace_metrics(*node.view, counts); };
  const KeyspaceId before = node.id("default"), other = node.id("other");
  count(before);
  CHECK(node.say("FLUSHALL") == "+OK ");
  CHECK(node.id("other") == other);
  for (const KeyspaceId& id : {node.id("default"), before, other, KeyspaceId{{9}}}) count(id);
  CHECK(has(text(), "{keyspace=\"default\",op=\"write\",outcome=\"ok\"} 3\n"));
  CHECK(has(text(), "{keyspace=\"other\",op=\"write\"} 1\n"));
  const std::string bucket = R"(keyspace_latency_seconds_bucket{keyspace="default",op="write",le=)";
  CHECK(has(text(), bucket + "\"0.5\"} 0\n"));
  CHECK(has(text(), bucket + "\"1\"} 3\n"));
  CHECK(has(text(), "request_seconds_total{keyspace=\"default\",op=\"write\"} 3\n"));
  node.view->keyspaces[1].dropped_at = {1};
  CHECK_FALSE(has(text(), "other"));
  CHECK(has(text(), "parley_keyspaces_in_trash 2\n"));
}

}  // namespace
}  // namespace parley::fake
