// Counts the round trips between nodes that each kind of request takes at a replica, on each port.
// The time is simulated, so the count is exact.
#include "tests/sim/cases/dc_cluster.h"

namespace parley::sim {
namespace {

constexpr Duration kRoundTrip = 100ms;
constexpr std::uint16_t kRedisPort = 7403, kHttpPort = 7404;
constexpr Expiry kHour = Expiry::after(1h);

// All requests go to A, which is the first owner of `key`.
class DistantNodes : public TimedKeys {
 public:
  explicit DistantNodes(bool is_lww, const Settings& settings = {})
      : TimedKeys("ABC", 3, is_lww, settings,
                  [](auto& config) { config.redis_port = kRedisPort; }) {
    world().set_latency(kRoundTrip / 2, kRoundTrip / 2);
    pass(3s);
  }

  const std::string key = key_of("A");

  // The first request makes the connections, and prepares a leader. The client's trip is left out.
  int trips(
      const std::function<bool()>& request, const std::function<void()>& between = [] {}) {
    REQUIRE(request());
    between();
    pass(1s);
    const Instant begun = world().now();
    REQUIRE(request());
    return static_cast<int>((world().now() - begun + kRoundTrip / 2) / kRoundTrip) - 1;
  }
  int http(
      const std::string& method, const std::string& query, const std::string& body = "",
      const std::function<std::string()>& headers = [] { return ""; }) {
    const std::string line = method + " /v1/default/" + key + "?" + query + " HTTP/1.1\r\n";
    const std::string rest = "Host: " + address('A') +
                             "\r\nContent-Length: " + std::to_string(body.size()) + "\r\n\r\n" +
                             body;
    return trips(
        [&] { return ask(kHttpPort, line + headers() + rest).starts_with("HTTP/1.1 200"); });
  }
  int http_gets(int count) {
    std::string body = R"({"requests":[{"key":"0"})";
    for (int i = 1; i < count; ++i) body += R"(,{"key":")" + std::to_string(i) + "\"}";
    const std::string request = "POST /v1/default HTTP/1.1\r\nHost: " + address('A') +
                                "\r\nContent-Length: " + std::to_string(body.size() + 2) +
                                "\r\n\r\n" + body + "]}";
    return trips([&] {
      ask(kHttpPort, request);
      REQUIRE(comes_true([&] { return answer_.ends_with("]}\n"); }));
      return answer_.starts_with("HTTP/1.1 200") && answer_.find("error") == answer_.npos;
    });
  }
  int redis(const std::string& command, const std::string& arguments = "") {
    const std::string text = command + " " + key + " " + arguments + "\r\n";
    const auto refill = [&] {
      if (command == "DEL") REQUIRE(ask(kRedisPort, "SET " + key + " 1\r\n") == "+OK\r\n");
    };
    return trips([&] { return !ask(kRedisPort, text).starts_with('-'); }, refill);
  }

 private:
  std::string ask(std::uint16_t port, const std::string& text) {
    auto& link = links_[port];
    if (!link) {
      world().node("127.0.9.1").network().connect("", {address('A'), port}, 1s, [&](auto made) {
        REQUIRE(made.ok());
        link = std::move(*made);
        link->listen_to([this](ByteView bytes) { answer_ += bytes; }, [](const Error&) {});
      });
      REQUIRE(comes_true([&] { return link != nullptr; }));
    }
    answer_.clear();
    link->send(text);
    REQUIRE(comes_true([&] { return !answer_.empty(); }));
    UNSCOPED_INFO(answer_);
    return answer_;
  }

  std::map<std::uint16_t, std::unique_ptr<runtime::Connection>> links_;
  std::string answer_;
};

constexpr const char* kAddOne = R"({"commands": [["ADD", 1]]})";

TEST_CASE("round trips: a write without a read takes one at quorum, and none at one or any") {
  const bool is_lww = GENERATE(false, true);
  DistantNodes nodes(is_lww);
  for (const std::string level : {"quorum", "one", "any"}) {
    CAPTURE(is_lww, level);
    const int needed = level == "quorum" ? 1 : 0;
    nodes.write_level = level;
    CHECK(nodes.trips([&] { return nodes.put('A', nodes.key, "value"); }) == needed);
    CHECK(nodes.trips([&] { return nodes.put('A', nodes.key, "value", kHour); }) == needed);
    const std::string query = (is_lww ? "level=" : "blind&level=") + level;
    CHECK(nodes.http("PUT", query, "value") == needed);
    CHECK(nodes.http("PUT", query + "&ttl=1h", "value") == needed);
    if (!is_lww) continue;
    CHECK(nodes.http("GET", query) == needed);
    CHECK(nodes.http("DELETE", query) == needed);
  }
}

TEST_CASE("round trips: a put that reads first takes one more, whatever its expiry") {
  DistantNodes nodes(false);
  for (const std::string ttl : {"", "&ttl=1h"}) {
    CAPTURE(ttl);
    CHECK(nodes.http("PUT", "level=quorum" + ttl, "value") == 2);
    CHECK(nodes.http("PUT", "level=one" + ttl, "value") == 1);  // Its read asks all replicas.
  }
  CHECK(nodes.http("GET", "level=quorum") == 1);
  CHECK(nodes.http("GET", "level=one") == 0);
}

TEST_CASE("round trips: a list of gets takes one for the first 32, and one for every 256 more") {
  DistantNodes nodes(false);
  CHECK(nodes.http_gets(32) == 1);
  CHECK(nodes.http_gets(288) == 2);
  CHECK(nodes.http_gets(1000) == 5);
}

TEST_CASE("round trips: a client's read before its put takes one, and none under lww") {
  const bool is_lww = GENERATE(false, true);
  DistantNodes nodes(is_lww);
  CHECK(nodes.http("GET", "before_write=put") == (is_lww ? 0 : 1));
  CHECK(nodes.http("PUT", "plain&marks_retries", "value", [&] {
    return "Parley-Context: none\r\nParley-Op-Id: " + to_text(nodes.door('A').mint_op()) + "\r\n";
  }) == 1);
}

TEST_CASE("round trips: an update of a CRDT takes two at quorum and none at one (with a TTL too)") {
  DistantNodes nodes(false);
  for (const bool has_ttl : {false, true}) {
    CAPTURE(has_ttl);
    if (has_ttl) REQUIRE(nodes.touch('A', nodes.key, kHour));
    CHECK(nodes.http("POST", "level=quorum", kAddOne) == 2);
    CHECK(nodes.http("POST", "level=one", kAddOne) == 0);
  }
}

TEST_CASE("round trips: a touch takes two at quorum, and one for its clock check at one") {
  DistantNodes nodes(GENERATE(false, true));
  REQUIRE(nodes.put('A', nodes.key, "value"));
  CHECK(nodes.trips([&] { return nodes.touch('A', nodes.key, kHour); }) == 2);
  CHECK(nodes.http("PATCH", "level=quorum&ttl=1h") == 2);
  CHECK(nodes.redis("EXPIRE", "3600") == 2);
  CHECK(nodes.http("PATCH", "level=one&ttl=1h") == 1);
}

TEST_CASE("round trips: Redis commands take those of the same requests on the other ports") {
  const bool is_lww = GENERATE(false, true);
  CAPTURE(is_lww);
  DistantNodes nodes(is_lww);
  CHECK(nodes.redis("SET", "1") == (is_lww ? 1 : 2));
  CHECK(nodes.redis("SETEX", "3600 1") == (is_lww ? 1 : 2));
  CHECK(nodes.redis("DEL") == 2);
  CHECK(nodes.redis("INCR") == 1);
  CHECK(nodes.redis("SET", "1 XX EX 3600") == 2);  // A leader checks its clock first.
}

TEST_CASE("round trips: a batch takes four or five, and asks for no clocks (with a TTL too)") {
  const bool is_lww = GENERATE(false, true);
  DistantNodes nodes(is_lww);
  for (const Expiry expiry : {Expiry::never(), kHour, kHour, kHour}) {
    const int trips = nodes.trips([&] {
      return nodes.batch('A', {{{}, nodes.key, "value", expiry}});
    });
    CAPTURE(is_lww, expiry.millis, trips);
    CHECK((trips == 4 || trips == 5));
  }
  int questions = 0;
  nodes.is_lost = [&questions](const auto& request) {
    if (request.verb == runtime::Verb::Clock) ++questions;
    return false;
  };
  REQUIRE(nodes.batch('A', {{{}, nodes.key, "value", kHour}}));
  CHECK(questions == 0);
}

TEST_CASE("round trips: the clock check comes first for retries, and for own op-ids under lww") {
  const bool is_lww = GENERATE(false, true);
  CAPTURE(is_lww);
  DistantNodes nodes(is_lww);
  const auto trips_of = [&](const char* level, const std::string& headers) {
    return nodes.http("PUT", std::string("blind&ttl=1h&level=") + level, "value", [&] {
      return "Parley-Op-Id: " + to_text(nodes.door('A').mint_op()) + "\r\n" + headers;
    });
  };
  CHECK(trips_of("one", "") == 0);
  CHECK(trips_of("quorum", "") == (is_lww ? 2 : 1));
  CHECK(trips_of("one", "Parley-Retry-Age: 2s\r\n") == 1);
  CHECK(trips_of("quorum", "Parley-Retry-Age: 2s\r\n") == (is_lww ? 3 : 2));  // lww confirms it.
}

TEST_CASE(
    "round trips: replication.clock_check_timeout adds one below a majority, and none above") {
  DistantNodes nodes(true, {{"replication.clock_check_timeout", "250ms"}});
  CHECK(nodes.http("PUT", "level=one", "value") == 1);
  CHECK(nodes.http("PUT", "level=any", "value") == 1);
  CHECK(nodes.http("PUT", "level=quorum", "value") == 1);
}

TEST_CASE("round trips: a write at local_quorum asks for no clocks (also in a cut of the WAN)") {
  DcCluster cluster({"ABC", "DEF"});
  cluster.write_level = "local_quorum";
  if (GENERATE(false, true)) cluster.part("ABC", "DEF");
  cluster.pass(15s);
  REQUIRE(cluster.put('D', "key", "value", kHour));
  cluster.is_lost = [](const auto& request) {
    CHECK(request.verb != runtime::Verb::Clock);
    return false;
  };
  CHECK(cluster.put('D', "key", "value", kHour));
}

TEST_CASE("round trips: a write that is forwarded asks for no clocks") {
  TimedKeys cluster("ABCD", 3, true);
  const std::string key = cluster.key_of("BCD");
  cluster.world().set_latency(kRoundTrip / 5, kRoundTrip / 5);
  cluster.pass(3s);
  cluster.is_lost = [](const auto& request) {
    CHECK(request.verb != runtime::Verb::Clock);
    return false;
  };
  for (const char* level : {"any", "one", "quorum"}) {
    cluster.write_level = level;
    CHECK(cluster.put('A', key, "value", kHour));
  }
}

}  // namespace
}  // namespace parley::sim
