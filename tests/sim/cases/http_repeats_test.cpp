// Writes that an HTTP client repeats under its op-id, as docs/concepts/outcomes.md describes them.
#include "tests/sim/cases/http_nodes.h"

namespace parley::sim {
namespace {

using membership::ConflictRule;

constexpr const char* kBlindPut = "PUT /v1/default/k?blind";
constexpr const char* kBlindDelete = "DELETE /v1/default/k?blind";

struct Repeats : HttpNodes {
  explicit Repeats(ConflictRule rule = ConflictRule::Siblings)
      : HttpNodes([rule](SimProcess& node) { node.config().conflict_rule = rule; }) {}

  std::string marked(const std::string& age) const {
    return op + "Parley-Retry-Age: " + age + "\r\n";
  }
  std::string marked() { return marked(std::to_string(to_millis(now() - begun))); }
  Instant now() { return cluster['A'].host().loop().now(); }
  // The node can still check its clock, as lww needs, but no record leaves it or reaches it.
  void isolate(char node) {
    cluster.is_lost = [node](const auto& request) {
      return (request.from == node || request.to == node) && request.verb != runtime::Verb::Clock;
    };
  }
  api::Json values() { return ask('C', "GET /v1/default/k?level=all&format=json").at("values"); }
  api::Json values_after_heal() {
    cluster.heal();
    cluster.pass(15s);
    return values();
  }
  bool is_refused_as_reuse(const std::string& line, const std::string& headers = "",
                           const std::string& body = "") {
    const api::Json answer = ask('A', line, op + headers, body);
    return answer.value("status", 0) == 400 &&
           answer.dump().find("the op-id is that of another") != std::string::npos;
  }

  const std::string op = op_id();
  const Instant begun = now();
};

TEST_CASE("http repeats: a marked put stays deleted (its first attempt is cut off)") {
  Repeats http(GENERATE(ConflictRule::Siblings, ConflictRule::LastWriterWins));
  http.cluster['A'].host().loop().set_wall_skew(400ms);
  http.isolate('A');
  REQUIRE(http.status('A', "PUT /v1/default/k?blind&timeout=100ms", http.op, "first") == 504);
  REQUIRE(http.status('B', kBlindPut, http.marked(), "first") == 200);
  REQUIRE(http.status('C', "DELETE /v1/default/k") == 200);
  if (GENERATE(false, true)) {
    http.cluster.kill("ABC");
    http.cluster.start("ABC");
  }
  CHECK(http.values_after_heal().empty());
}

TEST_CASE("http repeats: a marked delete spares a later put (lww, the first has a fast clock)") {
  Repeats http(ConflictRule::LastWriterWins);
  http.cluster['A'].host().loop().set_wall_skew(400ms);
  http.isolate('A');
  REQUIRE(http.status('A', "DELETE /v1/default/k?blind&timeout=100ms", http.op) == 504);
  REQUIRE(http.status('B', kBlindDelete, http.marked()) == 200);
  REQUIRE(http.status('C', kBlindPut, "", "later") == 200);
  CHECK(http.values_after_heal().size() == 1);
}

TEST_CASE("http repeats: an age that is too low ends as unknown (lww)") {
  Repeats http(ConflictRule::LastWriterWins);
  REQUIRE(http.status('A', "PUT /v1/default/k?blind&level=all", http.op, "first") == 200);
  http.cluster.pass(1s);
  const api::Json answer = http.ask('B', kBlindPut, http.marked("0"), "first");
  REQUIRE(answer.value("status", 0) == 504);
  CHECK(answer.dump().find("older than the retry age says") != std::string::npos);
  CHECK(http.status('B', kBlindPut, http.marked(), "first") == 200);
}

TEST_CASE("http repeats: any write with an op-id takes an age as people write it") {
  Repeats http;
  for (const char* age : {"0", "250", "250.731234567891", "2.5e2", "250ms", "1.5s", "1m2.5s"}) {
    CAPTURE(age);
    CHECK(http.status('A', kBlindPut, http.marked(age), "v") == 200);
  }
  CHECK(http.values().size() == 1);
  CHECK(http.status('A', "PUT /v1/default/a", http.marked() + "If-None-Match: *\r\n") == 200);
  CHECK(http.status('A', "POST /v1/default/b?incr", http.marked()) == 200);
  CHECK(http.status('A', "POST /v1/default:batch", http.marked(), R"({"key":"c","value":"7"})") ==
        200);
}

TEST_CASE("http repeats: a wrong age writes nothing and is named") {
  Repeats http;
  const auto says = [&](const std::string& line, const std::string& headers, const char* text) {
    const api::Json answer = http.ask('A', line, headers, R"({"key":"k","value":"7"})");
    return answer.value("status", 0) == 400 && answer.dump().find(text) != std::string::npos;
  };
  for (const char* line : {kBlindPut, "POST /v1/default:batch"}) {
    for (const char* age : {"", "-1", "soon", "nan", "inf", "1780000000", "1780000000000", "15d"}) {
      CAPTURE(line, age);
      CHECK(says(line, http.marked(age), "since the first attempt"));
    }
    CHECK(says(line, http.marked("1") + "Parley-Retry-Age: 2\r\n", "it is not '1,"));
    CHECK(says(line, "Parley-Retry-Age: 5\r\n", "needs the op-id"));
  }
  CHECK(says("POST /v1/default?format=jsonl", "Parley-Retry-Age: 5\r\n", "needs the op-ids"));
  CHECK(says("POST /v1/default?format=jsonl", http.marked("5"), "fields of its own"));
  CHECK(http.values().empty());
}

TEST_CASE("reused op-id: of a put only the value is compared") {
  Repeats http;
  if (GENERATE(false, true)) REQUIRE(http.status('A', "POST /v1/default/k?incr") == 200);
  const std::string none = "Parley-Context: none\r\n";
  REQUIRE(http.status('A', "DELETE /v1/default/k?level=all") == 200);
  REQUIRE(http.status('A', "PUT /v1/default/k?level=all&ttl=1h", http.op + none, "7") == 200);
  const api::Json first = http.ask('A', "GET /v1/default/k?format=json");
  for (const std::string other : {"ttl=5m", "ttl=never", "level=one", "durability=memory"})
    CHECK(http.status('A', "PUT /v1/default/k?" + other, http.op + none, "7") == 200);
  const std::string seen = "Parley-Context: " + first.value("context", "") + "\r\n";
  CHECK(http.status('A', "PUT /v1/default/k", http.op + seen, "7") == 200);
  CHECK(http.is_refused_as_reuse(kBlindPut, "", "8"));
  CHECK(http.is_refused_as_reuse(kBlindDelete));
  const api::Json values = http.values();
  REQUIRE(values.size() == 1);
  for (const char* field : {"value", "version", "expires_at"})
    CHECK(values.at(0).at(field) == first.at("values").at(0).at(field));
}

TEST_CASE("reused op-id: another value is a new write where the first is not stored") {
  Repeats http;
  std::size_t values = 1;
  SECTION("it was replaced") {
    REQUIRE(http.status('A', kBlindPut, http.op, "7") == 200);
    REQUIRE(http.status('A', "DELETE /v1/default/k?level=all") == 200);
  }
  SECTION("the replica has missed it") {
    http.isolate('A');
    REQUIRE(http.status('A', "PUT /v1/default/k?blind&level=one", http.op, "7") == 200);
    values = 2;
  }
  CHECK(http.status('B', kBlindPut, http.op, "8") == 200);
  CHECK(http.values_after_heal().size() == values);
}

TEST_CASE("reused op-id: a serial key refuses another value (also after a delete)") {
  Repeats http;
  REQUIRE(http.status('A', "POST /v1/default/k?incr") == 200);
  REQUIRE(http.status('A', kBlindPut, http.op, "7") == 200);
  REQUIRE(http.status('A', "DELETE /v1/default/k?replace") == 200);
  CHECK(http.is_refused_as_reuse(kBlindPut, "", "8"));
}

TEST_CASE("reused op-id: of a condition all is compared but the level") {
  Repeats http;
  const std::string absent = "If-None-Match: *\r\n";
  REQUIRE(http.status('A', "PUT /v1/default/k?ttl=1h", http.op + absent, "7") == 200);
  REQUIRE(http.status('A', "DELETE /v1/default/k") == 200);
  CHECK(http.status('A', "PUT /v1/default/k?ttl=1h&level=all", http.op + absent, "7") == 200);
  CHECK(http.is_refused_as_reuse("PUT /v1/default/k?ttl=5m", absent, "7"));
  CHECK(http.is_refused_as_reuse("PUT /v1/default/k?ttl=1h", absent, "8"));
  CHECK(http.is_refused_as_reuse("PUT /v1/default/k?ttl=1h", "If-Match: *\r\n", "7"));
  CHECK(http.is_refused_as_reuse("POST /v1/default/k?incr"));
  CHECK(http.values().empty());
}

TEST_CASE("reused op-id: of a batch all is compared but the level") {
  Repeats http;
  const std::string post = "POST /v1/default:batch",
                    first = R"({"key":"k","value":"7","ttl":"1h"})";
  REQUIRE(http.status('A', post, http.op, first) == 200);
  CHECK(http.status('A', post + "?level=all", http.op, first) == 200);
  for (const char* other :
       {R"({"key":"k","value":"7","ttl":"5m"})", R"({"key":"k","value":"8","ttl":"1h"})",
        R"({"key":"j","value":"7","ttl":"1h"})", R"({"key":"k","delete":true})"}) {
    CAPTURE(other);
    CHECK(http.is_refused_as_reuse(post, "", other));
  }
}

}  // namespace
}  // namespace parley::sim
