// How long the HTTP API waits for the head of a request, and what it says then.
#include "tests/unit/api/api_world.h"

namespace parley::api {
namespace {

using fake::ApiWorld;
using fake::has;
using fake::starts;

constexpr const char* kHalfHead = "PUT /v1/default/k HTTP/1.1\r\nHost: 127.0.0.1\r\n";

TEST_CASE("http api: requests that have waited too long are shed, and later ones are served",
          "[api][http_api]") {
  ApiWorld w(400);
  std::vector<std::unique_ptr<fake::Visitor>> visitors(300);
  for (auto& visitor : visitors) visitor = w.visit();
  w.node.set_turn_cost(1ms);
  for (const auto& visitor : visitors) {
    visitor->connection->send("PUT /v1/default/k?timeout=100ms HTTP/1.1\r\nHost: 127.0.0.1\r\n" +
                              fake::with_text("v"));
  }
  w.world.run_for(3s);
  int shed = 0;
  for (const auto& visitor : visitors) {
    if (starts(visitor->received, "HTTP/1.1 20")) continue;
    ++shed;
    REQUIRE(starts(visitor->received, "HTTP/1.1 503"));
    REQUIRE(has(visitor->received, "Retry-After: "));
  }
  CHECK(shed > 0);
  CHECK(w.coordinator.writes == 300 - shed);
  CHECK(w.registry.total("api_requests_shed_total") == shed);
  CHECK(starts(w.ask("PUT /v1/default/k", fake::with_text("v")), "HTTP/1.1 20"));
}

TEST_CASE("http api: a late head is told that nothing was written", "[api][http_api]") {
  const std::string sent = GENERATE(as<std::string>{}, "", "PU", kHalfHead);
  ApiWorld http;
  const auto late = http.visit();
  late->connection->send(sent);
  http.world.run_for(http.options.first_message_most() + 100ms);
  INFO("after \"" << sent << "\": " << late->received);
  CHECK(starts(late->received, "HTTP/1.1 408 "));
  CHECK(has(late->received, "Connection: close\r\n"));
  CHECK(has(late->received, "\"code\":\"expired\""));
  CHECK(has(late->received, "\"outcome\":\"not_written\""));
  CHECK(late->closed);
  CHECK(http.coordinator.writes == 0);
}

TEST_CASE("http api: heads have the timeouts of other messages (set while it runs)",
          "[api][http_api]") {
  const auto [first, later] = GENERATE(std::pair(20s, 40s), std::pair(2s, 1s));
  ApiWorld http;
  REQUIRE(http.options.first_message_most.set(first).ok());
  REQUIRE(http.options.message_most.set(later).ok());
  const auto silent = http.visit(), slow = http.visit();
  http.world.run_for(first - 200ms);
  slow->connection->send(kHalfHead + fake::with_length(3));
  http.world.run_for(100ms);
  CHECK(starts(slow->received, "HTTP/1.1 200 "));
  CHECK_FALSE(silent->closed);
  http.world.run_for(200ms);
  CHECK(silent->closed);

  slow->received.clear();
  slow->connection->send(kHalfHead);
  http.world.run_for(later - 100ms);
  CHECK_FALSE(slow->closed);
  http.world.run_for(200ms);
  CHECK(starts(slow->received, "HTTP/1.1 408 "));
  CHECK(slow->closed);
  CHECK(http.coordinator.writes == 1);
}

// A client that keeps the connection would take an answer for that of its next request.
TEST_CASE("http api: a connection is closed without an answer (idle between requests)",
          "[api][http_api]") {
  ApiWorld http;
  const auto idle = http.visit();
  idle->connection->send(kHalfHead + fake::with_length(3));
  http.world.run_for(119s);
  CHECK(starts(std::exchange(idle->received, {}), "HTTP/1.1 200 "));
  CHECK_FALSE(idle->closed);
  http.world.run_for(2s);
  CHECK(idle->closed);
  CHECK(idle->received.empty());
}

}  // namespace
}  // namespace parley::api
