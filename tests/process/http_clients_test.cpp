// What proxies, monitors and scripts rely on, at a node that is configured as an operator does it.
#include "tests/process/harness.h"
#include "tests/process/sockets.h"

using namespace parley;
using namespace parley::process_test;

namespace {

bool holds(const std::string& text, const std::string& part) {
  return text.find(part) != text.npos;
}

TEST_CASE("http clients: allowed hosts are served on both ports, and no others", "[http_api]") {
  LocalCluster cluster({.nodes = 1, .flags = {"--allowed-hosts", "my_upstream,db.example.com"}});
  REQUIRE(cluster.start());
  const auto ask = [&](int port, const std::string& host) {
    const std::string path = port == 7404 ? "/v1/status" : "/api/v1/ring";
    const Exchange asked = send_tcp(cluster.address(0), port,
                                    "GET " + path + " HTTP/1.0\r\nHost: " + host + "\r\n\r\n", 20s);
    CHECK(asked.closed_by_peer);
    return asked.answer;
  };
  for (const int port : {7402, 7404}) {
    CHECK(ask(port, "my_upstream").starts_with("HTTP/1.1 200 "));
    CHECK(ask(port, "DB.example.com.:8080").starts_with("HTTP/1.1 200 "));
    const std::string other = ask(port, "x.db.example.com");
    CHECK(other.starts_with("HTTP/1.1 403 "));
    CHECK(holds(other, "--allowed-hosts x.db.example.com"));
  }
  CHECK(ask(7404, "db.example.com\r\nOrigin: http://db.example.com").starts_with("HTTP/1.1 403 "));
}

TEST_CASE("redis clients: the log names each refused command once", "[http_api]") {
  LocalCluster cluster({.nodes = 1, .flags = {"--redis-port", "7403"}});
  REQUIRE(cluster.start());
  send_tcp(cluster.address(0), 7403,
           "LPUSH k v\r\nLPUSH k v\r\nJSON.GET k\r\nFT.INFO i\r\nLPOP k\r\nQUIT\r\n", 20s);
  REQUIRE(eventually(20s, [&] { return holds(cluster.log(0), "command=LPOP"); }));
  const std::string log = cluster.log(0), line = "redis.command_error command=LPUSH";
  CHECK(holds(log, line + " answer=\"NOTSUPPORTED LPUSH: a value is a string"));
  CHECK(log.find(line) == log.rfind(line));
  CHECK((holds(log, "JSON.GET") && holds(log, "FT.INFO")));
}

TEST_CASE("option names: the JSON of parley info has each once, and a switch as a word",
          "[http_api]") {
  LocalCluster cluster({.nodes = 1, .flags = {"--set", "serve.max_calls=77,serve.io_uring=false"}});
  REQUIRE(cluster.start());
  const Json options = cli_json(cluster, 0, {"info"}).json.at("options");
  CHECK(options.at("serve.max_calls") == "77");
  CHECK_FALSE(options.contains("serve.calls_most"));
  CHECK(options.at("serve.io_uring") == "false");
}

}  // namespace
