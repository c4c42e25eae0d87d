// Retries and traces over HTTP, on whole nodes.
#include "tests/sim/cases/http_nodes.h"

namespace parley::sim {
namespace {

TEST_CASE("http retries: a key takes any number of op-ids and applies none twice") {
  HttpNodes http;
  std::vector<std::string> sent;
  for (int sum = 1; sum <= 400; ++sum) {
    sent.push_back(http.once());
    REQUIRE(http.increment('A', sent.back()).value("value", 0) == sum);
  }
  http.cluster.kill("A");
  CHECK(http.increment('B', sent[299]).value("value", 0) == 300);
  CHECK(http.increment('C', sent.front()).value("outcome", "") == "unknown");
  http.cluster.pass(11min);
  for (const std::string& headers : sent) http.increment('B', headers);
  CHECK(http.cluster.read('C', "n", "quorum") == "400");
}

TEST_CASE("http retries: a condition gets its first result") {
  HttpNodes http;
  const std::string winner = http.once() + "If-None-Match: *\r\n";
  const std::string loser = http.once() + "If-None-Match: *\r\n";
  for (const char at : {'A', 'B'}) {
    CHECK(http.ask(at, "PUT /v1/default/n", winner, "Ann").value("status", 0) == 200);
    CHECK(http.ask(at, "PUT /v1/default/n", loser, "Bob").value("status", 0) == 412);
  }
}

TEST_CASE("http retries: a wrong or useless time writes nothing") {
  HttpNodes http;
  for (const std::string time : {"", "0", "-1", "now", "1780000000", "1780000000000000"}) {
    CAPTURE(time);
    CHECK(http.increment('A', http.op_id() + "Parley-First-Sent: " + time + "\r\n")
              .value("status", 0) == 400);
  }
  for (const api::Json& answer :
       {http.increment('A', http.first_sent()),
        http.increment('A', http.once() + http.first_sent()),
        http.ask('A', "GET /v1/default/n", http.once()),
        http.ask('A', "PUT /v1/default/n?blind", http.once(), "7"),
        http.ask('A', "POST /v1/default:batch", http.once(), R"({"key":"n","value":"7"})"),
        http.ask('A', "POST /v1/default/n", http.once(), R"({"commands":[["ADD",7]]})")}) {
    CAPTURE(answer.dump());
    CHECK(answer.value("status", 0) == 400);
  }
  const api::Json ahead = http.increment('A', http.op_id() + http.first_sent(1500));
  CHECK(ahead.value("status", 0) == 503);
  CHECK(ahead.at("error").value("code", "") == "clock_skew");
  CHECK(http.increment('A', http.op_id() + http.first_sent(500)).value("value", 0) == 1);
}

bool has_trace_row(const api::Json& answer, const std::string& what, const char* field = "trace") {
  const api::Json rows = answer.value(field, api::Json::array());
  return std::any_of(rows.begin(), rows.end(),
                     [&](const api::Json& row) { return row.value("what", "") == what; });
}

TEST_CASE("http trace: each request for one key tells who was asked (also if it fails)") {
  HttpNodes http;
  const std::string key = " /v1/default/k?level=all&trace";
  CHECK(has_trace_row(http.ask('A', "GET" + key), "read"));
  const api::Json put = http.ask('A', "PUT" + key, "", "1");
  CHECK(has_trace_row(put, "mint"));
  CHECK(has_trace_row(put, "read", "read_trace"));
  CHECK(http.ask('A', "GET" + key).at("trace").size() == 3);
  CHECK(has_trace_row(http.ask('A', "PATCH" + key + "&ttl=1h"), "write"));
  CHECK_FALSE(http.ask('A', "PUT /v1/default/k?blind", "", "2").contains("trace"));
  const api::Json conflict = http.ask('A', "PUT" + key, "", "3");
  CHECK(conflict.value("status", 0) == 409);
  CHECK(has_trace_row(conflict, "read", "read_trace"));
  CHECK(has_trace_row(http.ask('A', "DELETE" + key + "&replace"), "write"));
  CHECK(has_trace_row(http.ask('A', "POST" + key + "&incr"), "propose"));
  CHECK(has_trace_row(http.ask('A', "PUT" + key, "If-None-Match: *\r\n"), "propose"));
  http.cluster.cut_off('C');
  const api::Json failed = http.ask('A', "GET /v1/default/other?level=all&trace");
  CHECK(failed.value("status", 0) == 503);
  CHECK(has_trace_row(failed, "read"));
}

TEST_CASE("http trace: it is refused where the answer has no place for it") {
  HttpNodes http;
  for (const std::string other : {"format=raw", "inspect", "endpoints"})
    CHECK(http.ask('A', "GET /v1/default/k?trace&" + other).value("status", 0) == 400);
  const api::Json many =
      http.ask('A', "POST /v1/default?trace", "", R"({"requests":[{"key":"k"}]})");
  CHECK(many.value("status", 0) == 400);
}

}  // namespace
}  // namespace parley::sim
