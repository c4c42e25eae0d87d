// What a client that follows docs/use/http-rules.md relies on, on whole nodes.
#include "tests/sim/cases/http_nodes.h"

namespace parley::sim {
namespace {

using api::Json;
using membership::ConflictRule;

struct Client : HttpNodes {
  explicit Client(ConflictRule rule = ConflictRule::Siblings)
      : HttpNodes([rule](SimProcess& node) { node.config().conflict_rule = rule; }) {}

  // The letters of the nodes that this one lists.
  std::string listed_by(char at) {
    std::string names;
    const Json answer = ask(at, "GET /v1/default:nodes");
    for (const Json& node : answer.at("nodes")) names += DirectedCluster::name_at(node.at("host"));
    std::ranges::sort(names);
    return names;
  }
  Json prepare(char at, const std::string& query, const std::string& headers = "") {
    return ask(at, "GET /v1/default/k?before_write=" + query, headers);
  }
  static std::string context_of(const Json& answer) {
    const std::string context = answer.at("context");
    return "Parley-Context: " + (context.empty() ? "none" : context) + "\r\n";
  }
  Json values() { return ask('C', "GET /v1/default/k?level=all&format=json").at("values"); }
};

std::string code_of(const Json& answer) {
  return answer.value("error", Json::object()).value("code", "");
}

TEST_CASE("http nodes: the list follows stops, deaths and returns") {
  Client http;
  for (const char at : {'A', 'B', 'C'}) CHECK(http.listed_by(at) == "ABC");
  http.cluster.stop('C');
  CHECK(http.listed_by('A') == "AB");
  http.cluster.kill("B");
  http.cluster.pass(15s);
  CHECK(http.listed_by('A') == "A");
  http.cluster['B'].config().api_port = 0;
  http.cluster.start("BC");
  REQUIRE(http.cluster.settles("ABC"));
  CHECK(http.listed_by('A') == "AC");
}

TEST_CASE("http nodes: each side of a cut lists its own nodes, and all are back after it") {
  Client http;
  http.cluster.cut_off('A');
  http.cluster.pass(60s);
  CHECK(http.listed_by('A') == "A");
  CHECK(http.listed_by('B') == "BC");
  http.cluster.heal();
  http.cluster.pass(60s);
  for (const char at : {'A', 'B', 'C'}) CHECK(http.listed_by(at) == "ABC");
}

TEST_CASE("http nodes: they are listed while the cluster keeps the formats of the last release") {
  HttpNodes http([](SimProcess& node) {
    node.config().features = membership::features_of(membership::kOldestRelease);
  });
  REQUIRE(http.cluster['A'].layout()->formats == membership::kOldestRelease);
  CHECK(http.ask('A', "GET /v1/default:nodes").at("nodes").size() == 3);
}

TEST_CASE("http rules: a client starts and writes on the small side (its levels are one)") {
  Client http;
  const std::string settings = R"({"read":"one","write":"one"})";
  REQUIRE(http.status('A', "PUT /v1/one:keyspace", "", settings) == 200);
  REQUIRE(http.status('A', "PUT /v1/one/k?level=all", "", "old") == 200);
  http.cluster.cut_off('A');
  http.cluster.pass(GENERATE(0s, 60s));
  const std::string id = http.ask('A', "GET /v1/one:nodes").at("self");
  const std::string named = "Parley-Needs: 0.6\r\nParley-Node: " + id + "\r\n";
  CHECK(http.status('A', "PUT /v1/one:keyspace", named, settings) == 200);
  const std::string seen =
      Client::context_of(http.ask('A', "GET /v1/one/k?before_write=put", named));
  CHECK(http.status('A', "PUT /v1/one/k?plain&marks_retries", named + http.op_id() + seen, "new") ==
        200);
  const Json list = http.ask('A', "POST /v1/one", named, R"({"requests":[{"key":"k"}]})");
  const Json& values = list.at("answers").at(0).at("body").at("values");
  REQUIRE(values.size() == 1);
  CHECK(values[0].at("value") == "new");
  const Json quorum = http.ask('A', "GET /v1/one/k?before_write=put&level=quorum", named);
  CHECK((quorum.at("status") == 503 && quorum.at("outcome") == "not_written"));
}

TEST_CASE("http nodes: a node that gives up its port leaves the list") {
  Client http;
  std::unique_ptr<runtime::Connection> link;
  const std::string own = DirectedCluster::address('B');
  http.cluster.world().node(own).network().connect(own, {own, 7404}, 1s, [&](auto made) {
    REQUIRE(made.ok());
    link = std::move(*made);
    link->send("POST /v1/give-up-port HTTP/1.1\r\nHost: " + own + "\r\n\r\n");
  });
  http.cluster.pass(1s);
  CHECK(http.listed_by('A') == "AC");
}

TEST_CASE("before_write: only a put stops at siblings, and only an update gets the values") {
  Client http;
  CHECK(http.prepare('A', "put").at("context") == "");
  for (const char* value : {"a", "b"})
    REQUIRE(http.status('A', "PUT /v1/default/k?blind&level=all", "", value) == 200);
  const Json put = http.prepare('A', "put");
  CHECK((put.at("status") == 409 && code_of(put) == "conflict"));
  CHECK(put.at("outcome") == "not_written");
  const Json update = http.prepare('A', "update");
  CHECK(update.at("values").size() == 2);
  for (const char* kind : {"replace", "delete"}) {
    CHECK(http.prepare('B', kind) ==
          Json{{"context", update.at("context")}, {"level", "quorum"}, {"status", 200}});
  }
  REQUIRE(http.status('B', "DELETE /v1/default/k", http.op_id() + Client::context_of(update)) ==
          200);
  CHECK(http.values().empty());
}

TEST_CASE("before_write: it has the level of writes, and below a majority asks every replica") {
  Client http;
  REQUIRE(http.status('A', "PUT /v1/one:keyspace", "", R"({"read":"all","write":"one"})") == 200);
  http.cluster.is_lost = [](const auto& request) {
    return request.from == 'A' && request.to == 'B';
  };
  REQUIRE(http.status('A', "PUT /v1/one/k?blind", "", "v") == 200);
  http.cluster.kill("C");
  http.cluster.is_lost = [](const auto& request) { return request.from == 'A'; };
  const Json seen = http.ask('B', "GET /v1/one/k?before_write=update");
  CHECK(seen.at("level") == "one");
  CHECK(seen.at("values").size() == 1);
}

TEST_CASE("before_write: only an update reads (the last writer wins)") {
  Client http(ConflictRule::LastWriterWins);
  REQUIRE(http.status('A', "PUT /v1/default/k", "", "v") == 200);
  CHECK(http.prepare('A', "update").at("values").size() == 1);
  http.cluster.cut_off('A');
  for (const char* kind : {"put", "replace", "delete"})
    CHECK(http.prepare('A', kind) == Json{{"context", ""}, {"level", "quorum"}, {"status", 200}});
  CHECK(http.prepare('A', "update").at("status") == 503);
}

TEST_CASE("before_write: at any, a put goes on without its read (no replica can be asked)") {
  Client http;
  REQUIRE(http.status('A', "PUT /v1/few:keyspace", "", R"({"replication_factor":1})") == 200);
  const std::string key = " /v1/few/" + http.cluster.key_of("A");
  const Json written = http.ask('A', "PUT" + key, "", "v");
  http.cluster.kill("A");
  http.cluster.pass(15s);
  const std::string read = "GET" + key + "?level=any&before_write=";
  CHECK(http.ask('B', read + "put") == Json{{"context", ""}, {"level", "any"}, {"status", 200}});
  const Json removal = http.ask('B', read + "delete");
  CHECK((removal.at("status") == 503 && removal.at("outcome") == "not_written"));
  const std::string session = "Parley-At-Least: " + written.value("context", "") + "\r\n";
  CHECK(http.status('B', read + "put", session) == 503);
  const Json marked = http.ask('B', read + "put&or=one", session);
  CHECK((marked.value("degraded", false) && marked.value("partial", false)));
}

TEST_CASE("before_write: it is refused beside what it would have to ignore") {
  Client http;
  for (const char* query : {"", "get", "put&inspect", "put&format=raw", "put&or=one"}) {
    CAPTURE(query);
    CHECK(http.prepare('A', query).at("status") == 400);
  }
  CHECK(http.prepare('A', "put", "If-None-Match: *\r\n").at("status") == 400);
}

TEST_CASE("plain: equal concurrent puts leave one value, and others stay siblings") {
  Client http;
  const bool is_plain = GENERATE(false, true);
  const std::string put = is_plain ? "PUT /v1/default/k?plain" : "PUT /v1/default/k";
  const std::string seen = Client::context_of(http.prepare('A', "put"));
  // These two ids differ only where a plain op-id has its constant.
  const std::string first = "Parley-Op-Id: 00000001-0000-4000-8000-000000000007\r\n" + seen;
  const std::string second = "Parley-Op-Id: 00000002-0000-4000-8000-000000000007\r\n" + seen;
  REQUIRE(http.status('A', put, first, "same") == 200);
  REQUIRE(http.status('B', put, second, "same") == 200);
  CHECK(http.values().size() == (is_plain ? 1 : 2));
  REQUIRE(http.status('C', put, http.op_id() + seen, "other") == 200);
  CHECK(http.values().size() == (is_plain ? 2 : 3));
  REQUIRE(http.status('C', "DELETE /v1/default/k?replace&level=all") == 200);
  REQUIRE(http.status('A', put, first + "Parley-Retry-Age: 1s\r\n", "same") == 200);
  CHECK(http.values().empty());
  const std::string third = "Parley-Op-Id: 00000003-0000-4000-8000-000000000007\r\n" + seen;
  REQUIRE(http.status('A', put, third, "same") == 200);
  CHECK(http.values().size() == 1);
}

TEST_CASE("plain: a put needs a context and an op-id for it") {
  Client http;
  const std::string none = "Parley-Context: none\r\n";
  CHECK(http.status('A', "PUT /v1/default/k?plain", none, "v") == 400);
  CHECK(http.status('A', "PUT /v1/default/k?plain&blind", http.op_id(), "v") == 400);
  CHECK(http.status('A', "PUT /v1/default/k?plain", http.op_id() + "If-Match: *\r\n", "v") == 400);
  CHECK(http.values().empty());
  CHECK(http.status('A', "PUT /v1/default/k?plain&format=json", http.op_id(),
                    R"({"value":"v","context":""})") == 200);
  CHECK(http.status('A', "DELETE /v1/default/k?plain", http.op_id() + none) == 200);
}

TEST_CASE("http repeats: a marked put in a list stays deleted (its first attempt is cut off)") {
  Client http(GENERATE(ConflictRule::Siblings, ConflictRule::LastWriterWins));
  const bool has_header = GENERATE(false, true);
  http.cluster['A'].host().loop().set_wall_skew(400ms);
  http.cluster.is_lost = [](const auto& request) {
    return (request.from == 'A' || request.to == 'A') && request.verb != runtime::Verb::Clock;
  };
  Json put = {{"key", "k"}, {"value", "v"}, {"context", ""}};
  put["op_id"] = to_text(http.cluster.door('A').mint_op());
  const auto status_at = [&](char at, const std::string& headers) {
    const Json answer = http.ask(at, "POST /v1/default?plain&marks_retries&total_timeout=100ms",
                                 headers, Json{{"requests", {put}}}.dump());
    return answer.at("answers").at(0).at("status");
  };
  const Instant begun = http.cluster.world().now();
  REQUIRE(status_at('A', "") == 504);
  const std::int64_t age = to_millis(http.cluster.world().now() - begun);
  if (!has_header) put["retry_age"] = age;
  const std::string header = "Parley-Retry-Age: " + std::to_string(age) + "\r\n";
  REQUIRE(status_at('B', has_header ? header : "") == 200);
  REQUIRE(http.status('C', "DELETE /v1/default/k") == 200);
  http.cluster.heal();
  http.cluster.pass(15s);
  CHECK(http.values().empty());
}

TEST_CASE("marks_retries: the first attempt of a batch is refused as not written (no majority)") {
  Client http;
  const std::string batch = "POST /v1/default:batch", row = R"({"key":"k","value":"v"})";
  REQUIRE(http.status('A', batch, "", row) == 200);
  http.cluster.kill("BC");
  http.cluster.pass(15s);
  CHECK(http.status('A', batch, http.op_id(), row) == 504);
  CHECK(http.status('A', batch + "?marks_retries", http.op_id(), row) == 503);
  const std::string repeat = http.op_id() + "Parley-Retry-Age: 5\r\n";
  CHECK(http.status('A', batch + "?marks_retries", repeat, row) == 504);
}

TEST_CASE("marks_retries: a first attempt that is dated too early is told a time (a busy key)") {
  Client http;
  const std::string early = http.first_sent(-2000), incr = "POST /v1/default/n?incr&marks_retries";
  // A first attempt is too early only beside forgotten results of what may have been retries.
  for (int i = 0; i < 300; ++i) {
    REQUIRE(http.increment('A', http.once()).at("status") == 200);
    http.cluster.pass(10ms);
  }
  CHECK(http.increment('B', http.op_id() + early).at("outcome") == "unknown");
  CHECK(http.status('B', incr, http.op_id() + early + "Parley-Retry-Age: 5\r\n") == 504);
  for (const std::string& wrong : {early, http.first_sent(3000)}) {
    const Json refused = http.ask('B', incr, http.op_id() + wrong);
    REQUIRE((refused.at("status") == 503 && code_of(refused) == "clock_skew"));
    const std::string told = "Parley-First-Sent: " + refused.at("first_sent").dump() + "\r\n";
    CHECK(http.status('B', incr, http.op_id() + told) == 200);
  }
  CHECK(http.cluster.read('C', "n", "quorum") == "302");
}

TEST_CASE("marks_retries: a first attempt counts with a clock that is behind (a busy key)") {
  Client http;
  const std::string early = http.first_sent(-2000), incr = "POST /v1/default/n?incr&marks_retries";
  for (int i = 0; i < 300; ++i) REQUIRE(http.status('A', incr, http.once()) == 200);
  CHECK(http.ask('B', incr, http.op_id() + early).value("value", 0) == 301);
}

TEST_CASE("decided: a failed command or condition under an op-id has it, and a refusal has not") {
  Client http;
  REQUIRE(http.status('A', "PUT /v1/default/n", "", "text") == 200);
  const auto is_decided = [](const Json& answer, int status) {
    CHECK(answer.at("status") == status);
    return answer.value("decided", false);
  };
  const std::string once = http.once();
  CHECK(is_decided(http.increment('A', once), 409));
  REQUIRE(http.status('A', "PUT /v1/default/n", "", "7") == 200);
  CHECK(is_decided(http.increment('B', once), 409));
  const std::string absent = "If-None-Match: *\r\n";
  CHECK(is_decided(http.ask('A', "PUT /v1/default/n", http.once() + absent, "v"), 412));
  CHECK_FALSE(is_decided(http.ask('A', "PUT /v1/default/n", absent, "v"), 412));
  http.cluster.kill("BC");
  http.cluster.pass(15s);
  CHECK_FALSE(is_decided(http.increment('A', http.once()), 503));
}

TEST_CASE("http commands: tagged replies name their kind, and read_only lets nothing write") {
  Client http;
  const auto replies = [&](const std::string& key, const std::string& commands) {
    const Json answer =
        http.ask('A', "POST /v1/default/" + key, "", "{\"commands\":" + commands + "}");
    return answer.value("replies", answer.at("status")).dump();
  };
  const std::string numbers = R"([["SET","-9007199254740991"],["INCRBY",0],["DECR"],["GET"]])";
  CHECK(replies("n?tagged", numbers) ==
        R"(["OK",-9007199254740991,{"integer":"-9007199254740992"},"-9007199254740992"])");
  CHECK(replies("n", numbers) ==
        R"(["OK",-9007199254740991,"-9007199254740992","-9007199254740992"])");
  CHECK(replies("h?tagged", R"([["HSET","f",{"base64":"/w=="}],["HGETALL"],["HMGET","g"]])") ==
        R"([1,{"map":[["f",{"base64":"/w=="}]]},[null]])");
  CHECK(replies("s?tagged", R"([["ADDMEMBER","a"],["MEMBERS"]])") == R"([1,{"set":["a"]}])");
  CHECK(replies("h?read_only", R"([["HLEN"],["DEL"]])") == "400");
  CHECK(replies("h?read_only", R"([["HLEN"]])") == "[1]");
}

TEST_CASE("http commands: ttl=never keeps the keyspace's TTL away, and a scan shows expiries") {
  Client http;
  REQUIRE(http.status('A', "PUT /v1/cache:keyspace", "", R"({"ttl_ms":60000})") == 200);
  const std::string set = R"({"commands":[["SET","v"]]})";
  REQUIRE(http.status('B', "POST /v1/cache/usual", "", set) == 200);
  REQUIRE(http.status('B', "POST /v1/cache/kept?ttl=never", "", set) == 200);
  CHECK(http.status('B', "POST /v1/cache/other?ttl=1h", "", set) == 400);
  REQUIRE(http.status('B', "POST /v1/cache/dated?incr&expires_at=2100-01-01T00:00:00Z") == 200);
  std::map<std::string, Json> rows;
  const Json page = http.ask('C', "GET /v1/cache?values&with_versions");
  for (const Json& row : page.at("keys")) rows[row.at("key")] = row.at("values").at(0);
  REQUIRE(rows.size() == 3);
  CHECK(rows["usual"].at("ttl_ms") <= 60000);
  CHECK(rows["kept"] == http.ask('C', "GET /v1/cache/kept?format=json").at("values").at(0));
  CHECK_FALSE(rows["kept"].contains("ttl_ms"));
  CHECK(rows["dated"].value("expires_at", "").starts_with("2100-01-01"));
  for (const char* query : {"with_versions", "values&with_versions&format=jsonl"})
    CHECK(http.status('C', std::string("GET /v1/cache?") + query) == 400);
}

TEST_CASE("http keyspaces: a change holds at every node once it is answered") {
  Client http;
  const Json settings = {
      {"replication_factor", 2}, {"conflict_rule", "lww"}, {"separator", "/"},     {"read", 2},
      {"write", "one"},          {"ttl_ms", nullptr},      {"feed_bytes", 1 << 20}};
  const Json made = http.ask('A', "PUT /v1/chat:keyspace", "", settings.dump());
  for (const auto& [name, value] : settings.items()) CHECK(made.at(name) == value);
  for (const char at : {'B', 'C'}) CHECK(http.ask(at, "GET /v1/chat:keyspace") == made);
  CHECK(http.ask('B', "PUT /v1/chat:keyspace", "", settings.dump()) == made);
  const Json other = http.ask('B', "PUT /v1/chat:keyspace", "", R"({"conflict_rule":"siblings"})");
  CHECK((other.at("status") == 409 && code_of(other) == "exists"));
  CHECK(http.ask('C', "GET /v1/:keyspaces").at("keyspaces").at(0).at("id") == made.at("id"));
  CHECK(http.ask('C', "DELETE /v1/chat:keyspace").at("outcome") == "ok");
  for (const char* line : {"GET /v1/chat:keyspace", "DELETE /v1/chat:keyspace", "GET /v1/chat/a/1"})
    CHECK(code_of(http.ask('A', line)) == "not_found");
}

TEST_CASE("http keyspaces: a wrong or impossible change is not written") {
  Client http;
  const auto is_refused = [&](const std::string& line, int status, const std::string& body = "",
                              const std::string& headers = "") {
    const Json answer = http.ask('A', line, headers, body);
    UNSCOPED_INFO(answer.dump());
    return answer.at("status") == status && answer.at("outcome") == "not_written";
  };
  for (const char* body :
       {"{", "[]", R"({"rf":3})", R"({"replication_factor":0})", R"({"replication_factor":"3"})",
        R"({"replication_factor":4294967299})", R"({"ttl_ms":-1})", R"({"read":"most"})",
        R"({"write":1.5})", R"({"conflict_rule":""})", R"({"separator":"ab"})", R"({"factors":[]})",
        R"({"factors":{"west":-1}})", R"({"factors":{"west":1}})", R"({"homes":"west"})",
        R"({"homes":[1]})", R"({"feed_bytes":1})"})
    CHECK(is_refused("PUT /v1/new:keyspace", 400, body));
  CHECK(is_refused("PUT /v1/No%20Name:keyspace", 400));
  CHECK(is_refused("PUT /v1/new:keyspace", 400, "", "If-None-Match: *\r\n"));
  CHECK(is_refused("PUT /v1/new:keyspace", 400, "", http.op_id()));
  CHECK(is_refused("DELETE /v1/default:keyspace", 400));
  http.cluster.kill("BC");
  http.cluster.pass(15s);
  CHECK(is_refused("PUT /v1/new:keyspace", 503));
  CHECK(http.ask('A', "GET /v1/:keyspaces").at("keyspaces").size() == 1);
}

}  // namespace
}  // namespace parley::sim
