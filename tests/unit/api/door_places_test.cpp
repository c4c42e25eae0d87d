// Who keeps a place at the HTTP API and at the Redis port when more connections come than fit.
#include "api/kv/connection_room.h"
#include "tests/unit/api/api_world.h"
#include "tests/unit/api/redis_world.h"

namespace parley::api {
namespace {

using fake::has;
using fake::starts;
using fake::Visitor;

struct Http : fake::ApiWorld {
  using ApiWorld::ApiWorld;
  const std::string question = "GET /v1/default/k HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n";
  const std::string answer = "HTTP/1.1 404 ", refusal = "HTTP/1.1 503 ";
};

struct Redis : fake::RedisWorld {
  using RedisWorld::RedisWorld;
  const std::string question = "GET k\r\n", answer = "$-1\r\n", refusal = "-OVERLOADED ";
};

template <typename Door>
bool is_served(Door& door, Visitor& visitor) {
  if (visitor.closed) return false;
  visitor.received.clear();
  visitor.connection->send(door.question);
  door.world.run_for(100ms);
  return starts(visitor.received, door.answer);
}

template <typename Door>
bool refuses_newcomer(Door& door) {
  const auto visitor = door.visit();
  door.world.run_for(100ms);
  return starts(visitor->received, door.refusal) && has(visitor->received, "idle long enough");
}

template <typename Door>
void check_first_second() {
  Door door(2);
  const auto first = door.visit(), second = door.visit();
  door.world.run_for(100ms);
  CHECK(refuses_newcomer(door));
  CHECK(is_served(door, *first));
  CHECK_FALSE(second->closed);
  door.world.run_for(kFirstRequestMost);
  CHECK(is_served(door, *door.visit()));
  CHECK(second->closed);
  CHECK_FALSE(first->closed);
}

TEST_CASE("places: a new connection has a second for its first request", "[api][places]") {
  SECTION("http") { check_first_second<Http>(); }
  SECTION("redis") { check_first_second<Redis>(); }
}

template <typename Door>
void check_working_client() {
  Door door(2);
  const auto working = door.visit();
  CHECK(is_served(door, *working));
  const auto silent = door.visit();
  CHECK(refuses_newcomer(door));  // the working one has been quiet longest
  CHECK(is_served(door, *working));
  CHECK(refuses_newcomer(door));  // now the silent one has
  CHECK(is_served(door, *working));
}

TEST_CASE("places: a working client is not closed instead of a silent one", "[api][places]") {
  SECTION("http") { check_working_client<Http>(); }
  SECTION("redis") { check_working_client<Redis>(); }
}

template <typename Door>
void check_flood() {
  constexpr std::size_t kPlaces = 32;
  Door door(kPlaces);
  const auto working = door.visit();
  std::vector<std::unique_ptr<Visitor>> silent;
  for (int round = 0; round < 100; ++round) {
    for (int i = 0; i < 100; ++i) silent.push_back(door.visit());
    REQUIRE(is_served(door, *working));
    std::erase_if(silent, [](const auto& one) { return one->closed; });
    REQUIRE(silent.size() < kPlaces);
  }
}

TEST_CASE("places: a working client keeps its connection (10,000 silent ones come)",
          "[api][places]") {
  SECTION("http") { check_flood<Http>(); }
  SECTION("redis") { check_flood<Redis>(); }
}

TEST_CASE("places: a Redis client that sends a large value is not idle (unless it trickles)",
          "[api][places]") {
  const std::size_t sent = GENERATE(100U, 20'000U);
  Redis redis(2);
  const auto sending = redis.visit(), idle = redis.visit();
  REQUIRE(is_served(redis, *sending));
  REQUIRE(is_served(redis, *idle));
  const std::string command = fake::resp({"SET", "large", Bytes(200'000, 'x')});
  sending->connection->send(command.substr(0, sent));
  redis.world.run_for(100ms);
  CHECK(is_served(redis, *redis.visit()));
  REQUIRE(sending->closed == (sent < 16_KiB));
  if (sending->closed) return;
  CHECK(idle->closed);
  sending->connection->send(command.substr(sent));
  redis.world.run_for(100ms);
  CHECK(sending->received.ends_with("+OK\r\n"));
}

TEST_CASE("places: an HTTP client that never reads is dropped, and others are served",
          "[api][places]") {
  Http http(2);
  http.coordinator.values["large"] = Bytes(100'000, 'x');
  const auto deaf = http.visit(), working = http.visit();
  deaf->connection->set_reading(false);
  std::string gets;
  for (int i = 0; i < 5000; ++i)
    gets += "GET /v1/default/large HTTP/1.1\r\nHost: localhost\r\n\r\n";
  deaf->connection->send(gets);
  http.world.run_for(1s);
  CHECK(http.api->requests_under_way() == 1);
  CHECK(is_served(http, *working));
  http.world.run_for(10s);
  CHECK(http.coordinator.reads < 10);  // only as many answers were made as the buffers hold
  CHECK(http.api->requests_under_way() == 0);
  CHECK(has(http.registry.render(), "\nparley_api_connections 1\n"));
  CHECK(is_served(http, *working));
}

}  // namespace
}  // namespace parley::api
