// How long the HTTP API waits for the head of a request, and what it says then.
#include "tests/unit/api/api_world.h"

namespace parley::api {
namespace {

using fake::ApiWorld;
using fake::has;
using fake::starts;

constexpr const char* kHalfHead = "PUT /v1/default/k HTTP/1.1\r\nHost: 127.0.0.1\r\n";

TEST_CASE("http api: requests that have waited too long are shed, but some are always served",
          "[api][http_api]") {
  ApiWorld w(400);
  std::vector<std::function<void(replication::WriteReply)>> under_way;
  w.coordinator.on_write = [&](const auto&, auto done) { under_way.push_back(std::move(done)); };
  std::vector<std::unique_ptr<fake::Visitor>> visitors(100);
  for (auto& visitor : visitors) visitor = w.visit();
  const bool is_overloaded = GENERATE(false, true);
  w.socket_wait = is_overloaded ? 1200ms : 300ms;
  for (const auto& visitor : visitors) {
    visitor->connection->send("PUT /v1/default/k HTTP/1.1\r\nHost: 127.0.0.1\r\n" +
                              fake::with_text("v"));
  }
  w.world.run_for(500ms);
  const auto shed = std::ranges::count_if(visitors, [](const auto& visitor) {
    return starts(visitor->received, "HTTP/1.1 503") && has(visitor->received, "Retry-After: ");
  });
  CHECK(shed == (is_overloaded ? 36 : 0));
  CHECK(std::ssize(under_way) == 100 - shed);
  CHECK(w.registry.total("api_requests_shed_total") == static_cast<double>(shed));
  CHECK(w.budget->refused == static_cast<std::uint64_t>(shed));
}

TEST_CASE("http api: a late head is told that nothing was written", "[api][http_api]") {
  const std::string sent = GENERATE(as<std::string>{}, "", "PU", kHalfHead);
  ApiWorld http;
  const auto late = http.visit();
  late->connection->send(sent);
  http.world.run_for(http.options.first_message_timeout() + 100ms);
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
  REQUIRE(http.options.first_message_timeout.set(first).ok());
  REQUIRE(http.options.message_timeout.set(later).ok());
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
