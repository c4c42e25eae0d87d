// The rules of RFC 9110 and RFC 9112 that clients rely on.
#include <array>

#include "api/http/request_head.h"
#include "api/rows/gzip.h"
#include "tests/unit/api/api_world.h"

namespace parley::api {
namespace {

using fake::ApiWorld;
using fake::has;
using fake::HttpWorld;
using fake::starts;
using fake::with_text;

const std::string kHost = "Host: localhost\r\n";
const std::string kPut = "PUT /v1/default/k HTTP/1.1\r\n" + kHost;

std::string page_of(const ApiWorld&) { return "/v1/status"; }
std::string page_of(const HttpWorld&) { return "/healthz"; }

template <typename Port>
std::unique_ptr<fake::Visitor> sent(Port& http, const std::string& bytes) {
  auto visitor = http.visit();
  visitor->connection->send(bytes);
  http.world.run_for(200ms);
  return visitor;
}

Bytes gzipped(const Bytes& plain) {
  GzipWriter writer;
  const Bytes start = writer.add(plain);
  return start + writer.end();
}

TEMPLATE_TEST_CASE("http rules: the version and Connection decide whether a connection stays",
                   "[api][http_rules]", ApiWorld, HttpWorld) {
  TestType http;
  for (const auto& [rest, says] : std::vector<std::pair<std::string, std::string>>{
           {" HTTP/1.0\r\n" + kHost, "close"},
           {" HTTP/1.0\r\n", "close"},
           {"\r\n", "close"},
           {" HTTP/1.0\r\nConnection: Keep-Alive\r\n", "keep-alive"},
           {" HTTP/1.1\r\nConnection: TE, Close\r\n" + kHost, "close"},
           {" HTTP/1.1\r\nConnection: close\r\nConnection: TE\r\n" + kHost, "close"},
           {" HTTP/1.1\r\nConnection: Upgrade\r\nUpgrade: h2c\r\n" + kHost, ""},
           {" HTTP/1.1\nhost:LOCALHOST \t\nA: b\n c\n", ""}}) {
    const auto visitor = sent(http, "\r\nGET " + page_of(http) + rest + "\r\n");
    INFO(rest << visitor->received);
    CHECK(starts(visitor->received, "HTTP/1.1 200 "));
    CHECK(has(visitor->received, "\r\nDate: "));
    CHECK(has(visitor->received, "\r\nConnection: " + says) == !says.empty());
    CHECK(visitor->closed == (says == "close"));
  }
}

TEMPLATE_TEST_CASE("http rules: an absolute target is served", "[api][http_rules]", ApiWorld,
                   HttpWorld) {
  TestType http;
  const auto visitor =
      sent(http, "GET HTTP://localhost:1" + page_of(http) + " HTTP/1.1\r\nHost: x\r\n\r\n");
  CHECK(starts(visitor->received, "HTTP/1.1 200 "));
}

TEMPLATE_TEST_CASE("http rules: a malformed request is refused with its cause, and closed",
                   "[api][http_rules]", ApiWorld, HttpWorld) {
  TestType http;
  for (const auto& [head, status, cause] : std::vector<std::array<std::string, 3>>{
           {"PUT /v1/default/a b HTTP/1.1\r\n" + kHost, "400", "%20"},
           {"PRI * HTTP/2.0\r\n", "505", "speaks HTTP/1.1"},
           {kPut + "Content-Length : 0\r\n", "400", "Name: value"},
           {kPut + "A: b\rContent-Length: 1\r\n", "400", "Name: value"},
           {kPut + "A: b" + '\0' + "\r\n", "400", "not HTTP"},
           {kPut + "Content-Length: +1\r\n", "400", "one number"},
           {kPut + "Content-Length: 1\r\ncontent-length: 2\r\n", "400", "one number"},
           {kPut + "Content-Length: \r\n", "400", "is empty"},
           {kPut + "Transfer-Encoding:\r\n", "400", "is empty"},
           {kPut + "Transfer-Encoding: gzip\r\n", "400", "chunked"},
           {kPut + "Transfer-Encoding: gzip, chunked\r\n", "501", "chunked"},
           {kPut + "A: " + std::string(128_KiB, 'a') + "\r\n", "431", "at most"},
           {"GET /" + std::string(256_KiB, 'a') + " HTTP/1.1\r\n", "414", "at most"}}) {
    const auto visitor = sent(http, head + "\r\n");
    INFO(head.substr(0, 100) << visitor->received);
    CHECK(starts(visitor->received, "HTTP/1.1 " + status));
    CHECK(has(fake::body_of(visitor->received), cause));
    CHECK(visitor->closed);
  }
}

TEST_CASE("http rules: repeated headers are joined before KJ can copy them", "[api][http_rules]") {
  const kj::HttpHeaderTable table;
  kj::HttpHeaders headers(table);
  const auto head =
      read_request_head("GET / HTTP/1.1\nA:\nA: 1\nB: x\na: 2\n 3\nContent-Length:\n\n", headers);
  CHECK_FALSE(head.error.has_value());
  CHECK(std::string(headers.toString().cStr()) == "A: 1, 2 3\r\nB: x\r\n\r\n");
}

TEST_CASE("http rules: Date has the form of the RFC's example", "[api][http_rules]") {
  CHECK(has(reply_head({}, {784'111'777'000}), "\r\nDate: Sun, 06 Nov 1994 08:49:37 GMT\r\n"));
}

TEST_CASE("http rules: the API needs one host, which a target may name", "[api][http_rules]") {
  ApiWorld http;
  CHECK(starts(sent(http, "GET /v1/status HTTP/1.1\r\n\r\n")->received, "HTTP/1.1 400 "));
  CHECK(starts(http.ask("GET /v1/status", kHost + "\r\n"), "HTTP/1.1 400 "));
  CHECK(starts(http.ask("GET http://other.example/v1/status"), "HTTP/1.1 403 "));
}

TEST_CASE("http rules: a client that expects 100 Continue is answered", "[api][http_rules]") {
  ApiWorld http;
  const std::string expect = "Expect: 100-Continue\r\nContent-Length: ";
  const auto visitor = sent(http, kPut + expect + "1\r\n\r\n");
  CHECK(std::exchange(visitor->received, "") == "HTTP/1.1 100 Continue\r\n\r\n");
  visitor->connection->send("x");
  http.world.run_for(200ms);
  CHECK(starts(visitor->received, "HTTP/1.1 200 "));
  CHECK_FALSE(visitor->closed);
  CHECK(http.coordinator.values.at("k") == "x");
  const auto large = sent(http, kPut + expect + "1001\r\n\r\n" + Bytes(1001, 'x'));
  CHECK(starts(large->received, "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 413 "));
  const auto old = sent(http, "PUT /v1/default/k HTTP/1.0\r\n" + expect + "1\r\n\r\ny");
  CHECK(starts(old->received, "HTTP/1.1 200 "));
}

TEST_CASE("http rules: chunks with extensions and trailers are read, however they are cut",
          "[api][http_rules]") {
  const std::string bytes = kPut + "Transfer-Encoding: Chunked\r\n\r\n2 ;a=\"b\"\r\nxy\r\n" +
                            "00A\r\n0\r\n\r\n56789\r\n0;last\r\nSum: 1\r\n\r\n" +
                            "GET /v1/default/k HTTP/1.1\r\n" + kHost + "\r\n";
  for (const std::size_t step : {1U, 2U, 3U, 7U, 1000U}) {
    ApiWorld http;
    const auto visitor = http.visit();
    for (std::size_t at = 0; at < bytes.size(); at += step) {
      visitor->connection->send(bytes.substr(at, step));
      http.world.run_for(5ms);
    }
    http.world.run_for(200ms);
    CHECK(visitor->received.ends_with("\r\n\r\nxy0\r\n\r\n56789"));
    CHECK_FALSE(visitor->closed);
  }
}

TEST_CASE("http rules: broken chunks write nothing, and doubtful ones end the connection",
          "[api][http_rules]") {
  ApiWorld http;
  const std::string chunked = kPut + "Transfer-Encoding: chunked\r\n";
  for (const std::string& chunk : std::vector<std::string>{
           "1\r\nxy", "-1\r\nx", "0x1\r\nx", "\r\nx", "1 1\r\nx", "10000000000000001\r\nx",
           "1;" + std::string(9000, 'a') + "\r\nx"}) {
    const auto visitor = sent(http, chunked + "\r\n" + chunk + "\r\n0\r\n\r\n");
    CHECK(starts(visitor->received, "HTTP/1.1 400 "));
    CHECK(visitor->closed);
  }
  (void)sent(http, chunked + "\r\n1\r\nx\r\n");  // these clients leave before the end
  (void)sent(http, kPut + "Content-Length: 2\r\n\r\nx");
  http.world.run_for(1s);
  CHECK(http.coordinator.writes == 0);
  for (const char* rest : {"\r\n1\nx\n0\n\n", "Content-Length: 3\r\n\r\n1\r\nx\r\n0\r\n\r\n"}) {
    const auto visitor = sent(http, chunked + rest);
    CHECK(starts(visitor->received, "HTTP/1.1 200 "));
    CHECK(visitor->closed);
  }
}

TEST_CASE("http rules: a body is decoded as Content-Encoding says, or refused",
          "[api][http_rules]") {
  ApiWorld http;
  const auto put = [&](const std::string& coding, const Bytes& body) {
    return http.ask("PUT /v1/default/k", "Content-Encoding: " + coding + "\r\n" + with_text(body));
  };
  const Bytes packed = gzipped("hello");
  for (const auto& [coding, body, status] :
       std::vector<std::array<std::string, 3>>{{"gzip", "hello", "400"},
                                               {"gzip", packed.substr(0, packed.size() - 1), "400"},
                                               {"gzip", gzipped(Bytes(1001, 'x')), "413"},
                                               {"br", packed, "415"},
                                               {"gzip, gzip", gzipped(packed), "415"}}) {
    const std::string answer = put(coding, body);
    CHECK(starts(answer, "HTTP/1.1 " + status));
    CHECK(has(answer, "not_written"));
    CHECK(has(answer, "Accept-Encoding: gzip") == (status == "415"));
  }
  CHECK(http.coordinator.writes == 0);
  for (const auto& [coding, value] : std::vector<std::array<std::string, 2>>{
           {"GZIP", "hello"}, {"identity", packed}, {"x-gzip", "hello"}, {"UTF-8", packed}}) {
    CHECK(starts(put(coding, packed), "HTTP/1.1 200 "));
    CHECK(http.coordinator.values.at("k") == value);
  }
  const Bytes batch = gzipped(R"({"requests":[{"key":"a","value":"1"}]})");
  http.ask("POST /v1/default", "Content-Encoding: gzip\r\n" + with_text(batch));
  CHECK(http.coordinator.values.at("a") == "1");
}

}  // namespace
}  // namespace parley::api
