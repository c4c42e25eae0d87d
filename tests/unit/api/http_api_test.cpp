// The HTTP API in the virtual world, before a coordinator of one value a key.
#include "api/http/scan_request.h"
#include "api/json/result_json.h"
#include "api/kv/connection_room.h"
#include "tests/unit/api/api_world.h"

namespace parley::api {
namespace {

using fake::ApiWorld;
using fake::has;
using fake::starts;
using fake::Visitor;
using fake::with_length;
using fake::with_text;

TEST_CASE("http api: a port that somebody asked for is not given up", "[api][http_api]") {
  ApiWorld asked;
  CHECK(starts(asked.ask(std::string("POST ") + kGiveUpPath), "HTTP/1.1 4"));
  CHECK(starts(asked.ask("GET /v1/default/k"), "HTTP/1.1 404"));
}

TEST_CASE("http api: a port that nobody asked for is given up", "[api][http_api]") {
  ApiWorld usual(16, false);
  const auto visitor = usual.visit();
  CHECK(starts(usual.ask(std::string("POST ") + kGiveUpPath), "HTTP/1.1 200"));
  CHECK(usual.given_up == 1);
  CHECK(usual.node.network().listen(usual.at, [](auto) {}).ok());
  visitor->connection->send("GET /v1/default/k HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n");
  usual.world.run_for(200ms);
  CHECK(starts(visitor->received, "HTTP/1.1 404"));  // who is connected is served on
}

TEST_CASE("http api: puts, gets and deletes on one connection", "[api][http_api]") {
  ApiWorld http;
  const auto visitor = http.visit();
  const std::string host = " HTTP/1.1\r\nHost: 127.0.0.1\r\n";
  visitor->connection->send("PUT /v1/default/k" + host + with_length(5));
  http.world.run_for(50ms);
  CHECK(starts(visitor->received, "HTTP/1.1 200 OK\r\n"));
  CHECK(http.coordinator.reads == 1);  // what it replaces
  visitor->received.clear();
  visitor->connection->send("GET /v1/default/k" + host + "\r\n");
  http.world.run_for(50ms);
  CHECK(fake::body_of(visitor->received) == "xxxxx");
  visitor->received.clear();
  visitor->connection->send("DELETE /v1/default/k" + host + "\r\n");
  http.world.run_for(50ms);
  CHECK(starts(visitor->received, "HTTP/1.1 200 OK\r\n"));
  CHECK_FALSE(visitor->closed);
  CHECK(starts(http.ask("GET /v1/default/k"), "HTTP/1.1 404 "));
  CHECK(http.api->requests_under_way() == 0);
}

TEST_CASE("http api: a read may be answered at once", "[api][http_api]") {
  ApiWorld http;
  http.coordinator.on_read = [](const replication::ReadRequest& request, const auto& done) {
    CHECK(request.at_once);
    replication::ReadReply reply;
    reply.outcome = replication::Outcome::Ok;
    reply.found = true;
    reply.values = {{"value", "v1"}};
    done(std::move(reply));
  };
  CHECK(fake::body_of(http.ask("GET /v1/default/k")) == "value");
  CHECK(starts(http.ask("PUT /v1/default/k", with_length(3)), "HTTP/1.1 200 "));
}

TEST_CASE("http api: bad requests are told what is wrong, and write nothing", "[api][http_api]") {
  ApiWorld http;
  CHECK(has(http.ask("GET /nowhere"), "/v1/KEYSPACE/KEY"));
  CHECK(starts(http.ask("PUT /v1/default/k?level=most", with_length(3)), "HTTP/1.1 400 "));
  CHECK(starts(http.ask("PUT /v1/default/k", with_length(1001)), "HTTP/1.1 413 "));
  CHECK(starts(http.ask("DELETE /v1/default/k", with_length(1)), "HTTP/1.1 400 "));
  CHECK(starts(http.ask("PUT /v1/default/k", "Origin: http://evil.example\r\n" + with_length(3)),
               "HTTP/1.1 403 "));
  CHECK(starts(http.ask("BREW /pot"), "HTTP/1.1 405 "));
  http.ready = false;
  const std::string waiting = http.ask("PUT /v1/default/k", with_length(3));
  CHECK(starts(waiting, "HTTP/1.1 503 "));
  CHECK(has(waiting, "joining"));
  CHECK(has(waiting, "Retry-After: 1\r\n"));
  http.ready = true;
  http.api->drain();
  const std::string stopping = http.ask("GET /v1/default/k");
  CHECK(has(stopping, "this node is stopping"));
  CHECK(has(stopping, "Connection: close\r\n"));
  CHECK(http.coordinator.writes == 0);
}

TEST_CASE("http api: a node that stops answers what it has begun", "[api][http_api]") {
  ApiWorld http;
  http.hold({{"v", "1"}});
  const auto answer = std::move(http.coordinator.on_read);
  http.coordinator.on_read = [&](const auto& request, const auto& done) {
    http.api->drain();
    answer(request, done);
  };
  const std::string got = http.ask("GET /v1/default/k");
  CHECK(starts(got, "HTTP/1.1 200 "));
  CHECK(has(got, "Connection: close\r\n"));
}

TEST_CASE("http api: each path takes methods of its own", "[api][http_api]") {
  ApiWorld http;
  const std::vector<std::pair<std::string, std::string>> wrong = {
      {"PUT /v1/status", "GET, HEAD"},
      {"DELETE /v1/status", "GET, HEAD"},
      {"POST /v1/status?timeout=1s", "GET, HEAD"},
      {"PUT /v1/default", "GET, HEAD, POST"},
      {"DELETE /v1/default?level=one", "GET, HEAD, POST"},
      {"OPTIONS /v1/default/k", "GET, HEAD, POST, PUT, DELETE, PATCH"},
      {"TRACE /v1/default/k", "GET, HEAD, POST, PUT, DELETE, PATCH"},
  };
  for (const auto& [line, taken] : wrong) {
    INFO(line);
    const std::string answer = http.ask(line);
    CHECK(starts(answer, "HTTP/1.1 405 "));
    CHECK(has(answer, "Allow: " + taken + "\r\n"));
  }
  CHECK(starts(http.ask("GET /v1/status?timeout=1s"), "HTTP/1.1 200 "));
  CHECK(starts(http.ask("GET /v1/status?level=one"), "HTTP/1.1 400 "));
}

TEST_CASE("http api: only a key without a value is not found", "[api][http_api]") {
  ApiWorld http;
  CHECK(starts(http.ask("GET /v1/default/k"), "HTTP/1.1 404 "));
  CHECK(starts(http.ask("GET /v1/other/k"), "HTTP/1.1 400 "));
  CHECK(starts(http.ask("GET /v1/other"), "HTTP/1.1 400 "));
  CHECK(starts(http.ask("GET /v2/default/k"), "HTTP/1.1 400 "));
  const std::string put = R"({"requests":[{"key":"a","value":"1"}]})";
  CHECK(starts(http.ask("POST /v1/other", with_text(put)), "HTTP/1.1 400 "));
}

TEST_CASE("http api: a write that is refused says that nothing was written", "[api][http_api]") {
  ApiWorld http;
  const auto told = [&](const std::string& line, const std::string& rest = "\r\n") {
    const Json body = Json::parse(fake::body_of(http.ask(line, rest)));
    return body.contains("error") ? body.value("outcome", "nothing") : "no error";
  };
  const auto all = [&] {
    CHECK(told("PUT /v1/default/k", with_length(1001)) == "not_written");
    CHECK(told("PUT /v1/default/k?level=most", with_length(3)) == "not_written");
    CHECK(told("PUT /v1/other/k", with_length(3)) == "not_written");
    CHECK(told("DELETE /v1/default/k", with_length(1)) == "not_written");
    CHECK(told("DELETE /v1/default/k", "Origin: http://x.example\r\n\r\n") == "not_written");
    CHECK(told("POST /v1/default", with_text("{")) == "not_written");
    CHECK(told("PUT /v1/default", with_length(3)) == "not_written");
    CHECK(told("GET /v1/default/k?level=most") == "nothing");
  };
  all();
  const std::string items = R"({"requests":[{"key":"a","value":"1","level":"most"},{}]})";
  const Json answers =
      Json::parse(fake::body_of(http.ask("POST /v1/default", with_text(items)))).at("answers");
  CHECK(answers[0].at("body").at("outcome") == "not_written");
  http.ready = false;
  all();
  CHECK(starts(http.ask("POST /v1/default", with_text(items)), "HTTP/1.1 503 "));
  CHECK(http.coordinator.writes == 0);
}

TEST_CASE("http api: headers that it would have to ignore are refused", "[api][http_api]") {
  ApiWorld http;
  const auto refused = [&](const std::string& line, const std::string& header) {
    INFO(line << " " << header);
    const std::string answer = http.ask(line, header + ": none\r\n\r\n");
    return starts(answer, "HTTP/1.1 400 ") && has(fake::body_of(answer), header);
  };
  for (const char* header : {"Content-Range", "If-Match", "If-None-Match", "if-unmodified-since",
                             "Parley-Level", "parley-contxt", "Parley-Version", "Parley-Fence"}) {
    CHECK(refused("PUT /v1/default/k", header));
    CHECK(refused("DELETE /v1/default/k", header));
  }
  CHECK(refused("GET /v1/default/k", "Parley-Level"));
  CHECK(refused("POST /v1/default", "Parley-Context"));  // each request has its own
  CHECK(starts(http.ask("GET /v1/default/k", "If-None-Match: x\r\n\r\n"), "HTTP/1.1 404 "));
  CHECK(http.coordinator.writes == 0);
}

TEST_CASE("http api: a length that means nothing is the client's mistake", "[api][http_api]") {
  ApiWorld http;
  for (const char* lengths :
       {"Content-Length: three\r\n", "Content-Length: 3\r\nContent-Length: 3\r\n"}) {
    INFO(lengths);
    const std::string answer = http.ask("PUT /v1/default/k", std::string(lengths) + "\r\nabc");
    CHECK(starts(answer, "HTTP/1.1 400 "));
    CHECK(has(answer, "not_written"));
  }
  CHECK(http.coordinator.writes == 0);
}

TEST_CASE("http api: several values are no success for any client", "[api][http_api]") {
  ApiWorld http;
  http.hold({{"a", "v1"}, {"b", "v2"}});
  for (const char* query : {"", "?format=json"}) {
    const std::string answer = http.ask(std::string("GET /v1/default/k") + query);
    CHECK(starts(answer, "HTTP/1.1 409 "));
    CHECK(has(answer, "Parley-Context: " + to_base64url("seen")));
    CHECK(Json::parse(fake::body_of(answer)).at("values").size() == 2);
  }
}

TEST_CASE("http api: a batch answers each of its requests", "[api][http_api]") {
  ApiWorld http;
  const auto batch = [&](const std::string& requests, const std::string& query = "") {
    const std::string answer =
        http.ask("POST /v1/default" + query, with_text("{\"requests\":[" + requests + "]}"));
    INFO(answer);
    REQUIRE(starts(answer, "HTTP/1.1 200 "));
    return Json::parse(fake::body_of(answer)).at("answers");
  };
  const Json wrote = batch(
      R"({"method":"PUT","key":"a","value":"1"},{"method":"PUT","key_base64":"Yg==","value":"2"},)"
      R"({"method":"PUT","key":"c"},{"method":"GET","key":"c"},)"
      R"({"method":"DELETE","key":"d","blind":true})");
  REQUIRE(wrote.size() == 5);
  CHECK(wrote[0].at("status") == 200);
  CHECK(wrote[0].at("body").at("outcome") == "ok");
  CHECK(wrote[1].at("status") == 200);
  CHECK(wrote[2].at("status") == 400);
  CHECK(wrote[3].at("status") == 404);
  CHECK(wrote[4].at("status") == 200);
  CHECK(http.coordinator.writes == 3);
  const Json read = batch(R"({"key":"a"},{"key":"b","level":"all"})", "?level=one");
  CHECK(read[0].at("body").at("values")[0].at("value") == "1");
  CHECK(read[1].at("body").at("values")[0].at("value") == "2");
  CHECK(batch("").empty());
}

TEST_CASE("http api: requests of a batch on the same key follow each other", "[api][http_api]") {
  ApiWorld http;
  http.coordinator.be_silent();
  const auto visitor = http.visit();
  const std::string body =
      R"({"requests":[{"key":"a","value":"1","blind":true},{"key":"b","value":"1","blind":true},)"
      R"({"key":"a","value":"2","blind":true},{"key":"c","value":"1","blind":true}]})";
  visitor->connection->send("POST /v1/default HTTP/1.1\r\nHost: 127.0.0.1\r\n" + with_text(body));
  auto& waiting = http.coordinator.unanswered;
  replication::WriteReply ok;
  ok.outcome = replication::Outcome::Ok;
  for (std::size_t begun = 0; begun < 4; ++begun) {
    http.world.run_for(50ms);
    REQUIRE(waiting.size() == (begun < 2 ? 2 : 4));
    waiting[begun](ok);
  }
  http.world.run_for(50ms);
  CHECK(starts(visitor->received, "HTTP/1.1 200 "));
}

TEST_CASE("http api: a batch that is no batch does nothing", "[api][http_api]") {
  ApiWorld http;
  const auto status = [&](const std::string& body) {
    return http.ask("POST /v1/default", with_text(body)).substr(9, 3);
  };
  const std::string put = R"({"method":"PUT","key":"a","value":"1"})";
  for (const std::string& body :
       {std::string("{"), std::string("[]"), std::string("{}"), "[" + put + "]",
        "{\"requests\":" + put + "}", "{\"requests\":[" + put + "],\"level\":\"one\"}",
        "{\"requests\":[" + put + "]"}) {
    INFO(body);
    CHECK(status(body) == "400");
  }
  std::string many = put;
  for (int i = 0; i < 1000; ++i) many += "," + put;
  CHECK(status("{\"requests\":[" + many + "]}") == "413");
  CHECK(status("{\"requests\":" + std::string(100'000, '[') + "}") != "200");
  CHECK(http.coordinator.writes == 0);
}

TEST_CASE("http api: nodes and replicas are told as the command line tells them",
          "[api][http_api]") {
  ApiWorld http;
  const auto ask = [&](const std::string& target) {
    const std::string answer = http.ask("GET " + target);
    INFO(answer);
    REQUIRE(starts(answer, "HTTP/1.1 200 "));
    return Json::parse(fake::body_of(answer));
  };
  CHECK(ask("/v1/status").contains("nodes"));
  CHECK(ask("/v1/default/k?inspect").contains("diverged"));
  CHECK(ask("/v1/default/k?endpoints").at("replicas").is_array());
  CHECK(starts(http.ask("GET /v1/default/k?inspect&endpoints"), "HTTP/1.1 400 "));
  CHECK(http.coordinator.reads == 0);
}

TEST_CASE("http api: a body that never ends is cut off", "[api][http_api]") {
  ApiWorld http;
  const auto slow = http.visit();
  slow->connection->send(
      "PUT /v1/default/k HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 9\r\n\r\nabc");
  http.world.run_for(29s);
  CHECK(http.api->requests_under_way() == 1);
  http.world.run_for(2s);
  CHECK(starts(slow->received, "HTTP/1.1 408 "));
  CHECK(has(slow->received, "\"code\":\"expired\""));
  CHECK(slow->closed);
  const auto endless = http.visit();
  endless->connection->send(
      "PUT /v1/default/k HTTP/1.1\r\nHost: 127.0.0.1\r\nTransfer-Encoding: chunked\r\n\r\n");
  const std::string chunk = "10000\r\n" + std::string(65536, 'x') + "\r\n";
  for (int i = 0; i < 400 && !endless->closed; ++i) {
    endless->connection->send(chunk);
    http.world.run_for(1ms);
  }
  http.world.run_for(1s);
  CHECK(starts(endless->received, "HTTP/1.1 413 "));
  CHECK(endless->closed);
  CHECK(http.coordinator.writes == 0);
  CHECK(http.api->requests_under_way() == 0);
}

TEST_CASE("http api: clients that are slow to send take no room from others", "[api][http_api]") {
  ApiWorld http(400);
  std::vector<std::unique_ptr<Visitor>> slow;
  const auto begin = [&](const std::string& line, std::size_t length) {
    slow.push_back(http.visit());
    slow.back()->connection->send(line + " HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: " +
                                  std::to_string(length) + "\r\n\r\nx");
  };
  for (int i = 0; i < 100; ++i) {
    begin("POST /v1/default", 9);
    begin("POST /v1/default", 8'000'000);
    begin("GET /v1/default?values", 9);
  }
  http.world.run_for(50ms);
  CHECK(starts(http.ask("PUT /v1/default/k", with_length(3)), "HTTP/1.1 200 "));
  CHECK(fake::body_of(http.ask("GET /v1/default/k")) == "xxx");
  CHECK(starts(http.ask("GET /v1/default?values"), "HTTP/1.1 200 "));
  CHECK(http.api->requests_under_way() == slow.size());
}

TEST_CASE("http api: whoever is slow to send gives way, but whoever is served does not",
          "[api][http_api]") {
  const std::string slow_put = "PUT /v1/default/k HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: ";
  ApiWorld http(3);
  http.coordinator.be_silent();
  const auto served = http.visit();
  served->connection->send("PUT /v1/default/k?blind HTTP/1.1\r\nHost: 127.0.0.1\r\n" +
                           with_length(3));
  http.world.run_for(100ms);
  REQUIRE(http.coordinator.unanswered.size() == 1);
  const auto slow = http.visit(), steady = http.visit();
  slow->connection->send(slow_put + "999\r\n\r\n");
  steady->connection->send(slow_put + "999999\r\n\r\n");
  for (int i = 0; i < 4; ++i) {
    CHECK(starts(http.ask("GET /v1/status", "\r\n", 10ms), "HTTP/1.1 503 "));
    slow->connection->send("x");
    steady->connection->send(std::string(40'000, 'x'));
    http.world.run_for(450ms);
  }
  http.world.run_for(300ms);
  CHECK(starts(http.ask("GET /v1/default/k?level=most"), "HTTP/1.1 400 "));
  CHECK(slow->closed);
  CHECK_FALSE(steady->closed);
  CHECK_FALSE(served->closed);
  http.coordinator.unanswered[0]({});
  http.world.run_for(100ms);
  CHECK(starts(served->received, "HTTP/1.1 "));
}

TEST_CASE("http api: a refusal is told as it is, also when there is no room", "[api][http_api]") {
  ApiWorld http(40);
  std::vector<std::unique_ptr<Visitor>> large;
  for (int i = 0; i < 17; ++i) {  // more than fits
    large.push_back(http.visit());
    large.back()->connection->send(
        "POST /v1/default HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 8388608\r\n\r\n" +
        std::string(8'388'607, 'x'));
    http.world.run_for(50ms);
  }
  const std::string full = http.ask("PUT /v1/default/k", with_length(2000));
  CHECK(starts(full, "HTTP/1.1 413 "));
  const std::string no_room = http.ask("POST /v1/default", with_length(100'000));
  CHECK(starts(no_room, "HTTP/1.1 503 "));
  CHECK(has(no_room, "\"outcome\":\"not_written\""));
  CHECK(has(no_room, "Retry-After: 1\r\n"));
  CHECK(starts(http.ask("GET /v1/default/k?level=most"), "HTTP/1.1 400 "));
  const std::string page = http.ask("PUT /v1/default/k", "Origin: http://x.example\r\n\r\n");
  CHECK(starts(page, "HTTP/1.1 403 "));
  CHECK(has(page, "\"outcome\":\"not_written\""));
  large.back()->connection->send("x");  // it ends, and was not kept
  http.world.run_for(50ms);
  CHECK(starts(large.back()->received, "HTTP/1.1 503 "));
  large.clear();
  http.world.run_for(50ms);
  CHECK(starts(http.ask("PUT /v1/default/k", with_length(3)), "HTTP/1.1 200 "));
}

TEST_CASE("http api: many idle clients make room, and it can go at any moment", "[api][http_api]") {
  ApiWorld http(3);
  std::vector<std::unique_ptr<Visitor>> idle;
  idle.reserve(20);
  for (int i = 0; i < 20; ++i) idle.push_back(http.visit());
  http.world.run_for(kFirstRequestMost);
  CHECK(starts(http.ask("GET /v1/default/k"), "HTTP/1.1 404 "));
  http.coordinator.be_silent();
  const auto waiting = http.visit();
  waiting->connection->send("PUT /v1/default/k?blind HTTP/1.1\r\nHost: 127.0.0.1\r\n" +
                            with_length(3));
  http.world.run_for(100ms);
  REQUIRE(http.coordinator.unanswered.size() == 1);
  http.api.reset();
  http.coordinator.unanswered[0]({});
  http.world.run_for(1s);
  CHECK(waiting->closed);
}

TEST_CASE("http api: keys are listed page by page", "[api][http_api]") {
  ApiWorld http;
  http.coordinator.values = {{"a", "1"}, {"b", "2"}, {"c\xff", "3"}};
  const auto get = [&](const std::string& query) {
    return Json::parse(fake::body_of(http.ask("GET /v1/default" + query)));
  };
  const Json first = get("?limit=2&level=one&values");
  CHECK(first.at("keys").size() == 2);
  CHECK(first.at("level") == "one");
  const std::string next = first.at("next");
  const Json second = get("?values&from=" + next);
  REQUIRE(second.at("keys").size() == 1);
  CHECK(second.at("next").is_null());
  CHECK(get("?prefix=c").at("keys") == Json::parse(R"([{"key_base64":"Y/8="}])"));
  CHECK(get("?count&match=?") == Json::parse(R"({"count":2,"next":null,"level":"quorum"})"));
  CHECK(get("?count&format=jsonl").at("count") == 3);
  const std::string lines = http.ask("GET /v1/default?values&format=jsonl&limit=1");
  CHECK(has(lines, "application/x-ndjson"));
  CHECK(has(lines, "Parley-Next: "));
  CHECK(has(fake::body_of(lines), "\"value\":"));
  CHECK(starts(http.ask("GET /v1/default?from=x"), "HTTP/1.1 400 "));
}

TEST_CASE("http api: a page of a megabyte is written in parts, and comes whole",
          "[api][http_api]") {
  constexpr std::size_t kRows = 1000;
  ApiWorld http;
  replication::ScanReply page;
  for (std::size_t i = 0; i < kRows; ++i) {
    const Bytes key = "key" + std::to_string(i), value(1_KiB, static_cast<char>('a' + i % 26));
    http.coordinator.values[key] = value;
    page.rows.push_back({key, {{value, "v"}}});
  }
  ListRequest request;
  request.scan.wants = replication::ScanWants::Values;
  ListAnswer answer(page, request);
  std::size_t parts = 1;
  while (!answer.write_part()) ++parts;
  CHECK(parts >= 8);
  const Json rows = Json::parse(answer.take().body).at("keys");
  REQUIRE(rows.size() == kRows);
  CHECK(rows.back().at("value") == page.rows.back().values.front().value);

  const std::string lines = fake::body_of(http.ask("GET /v1/default?values&format=jsonl"));
  CHECK(std::count(lines.begin(), lines.end(), '\n') == kRows);
  CHECK(Json::parse(fake::body_of(http.ask("GET /v1/default?values"))).at("keys").size() == kRows);
}

TEST_CASE("http api: a plus is a space in a parameter, and itself in a key", "[api][http_api]") {
  ApiWorld http;
  http.coordinator.values = {{"a b", "space"}, {"a+b", "plus"}};
  const auto first = [&](const std::string& query) {
    const Json keys = Json::parse(fake::body_of(http.ask("GET /v1/default" + query))).at("keys");
    return keys.size() == 1 ? keys[0].at("key").get<std::string>() : "not one key";
  };
  CHECK(first("?prefix=a+") == "a b");
  CHECK(first("?match=a%20*") == "a b");
  CHECK(first("?prefix=a%2B") == "a+b");
  CHECK(fake::body_of(http.ask("GET /v1/default/a+b")) == "plus");
}

TEST_CASE("http api: each line of a body is a write", "[api][http_api]") {
  ApiWorld http;
  const std::string body =
      "{\"key\":\"a\",\"value\":\"1\"}\r\n\nnonsense\n"
      "{\"key\":\"b\",\"value_base64\":\"/w==\"}";
  const std::string answer =
      http.ask("POST /v1/default?level=one&format=jsonl",
               "Content-Length: " + std::to_string(body.size()) + "\r\n\r\n" + body);
  const Json answers = Json::parse(fake::body_of(answer)).at("answers");
  REQUIRE(answers.size() == 3);
  CHECK(answers[0].at("status") == 200);
  CHECK(answers[1].at("status") == 400);
  CHECK(http.coordinator.values == std::map<Bytes, Bytes>{{"a", "1"}, {"b", "\xff"}});
}

TEST_CASE("http api: a line that cannot be a write is told why", "[api][http_api]") {
  ApiWorld http;
  std::string many = "{\"values\":[{}";
  for (int i = 0; i < 10'000; ++i) many += ",{}";
  const std::string lines = R"({"key":"a","values":[{"value":"1"},"2"]})" + many + "]}\n";
  const std::string answer = http.ask("POST /v1/default?format=jsonl", with_text(lines));
  const Json answers = Json::parse(fake::body_of(answer)).at("answers");
  const auto why = [&](std::size_t i) {
    return answers.at(i).at("body").at("error").at("message").get<std::string>();
  };
  CHECK(why(0) == "values must be a list of objects with only a value each");
  CHECK(answers[1].at("status") == 413);  // before all of it is in memory
  CHECK(http.coordinator.writes == 0);
}

}  // namespace
}  // namespace parley::api
