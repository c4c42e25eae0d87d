// What the Redis port tells monitors and libraries about itself.
#include "tests/unit/api/redis_world.h"

namespace parley::api {
namespace {

using fake::has;
using fake::RedisWorld;

TEST_CASE("redis info: it has the sections that are asked for", "[api][redis]") {
  RedisWorld redis;
  const Gauge memory(redis.registry, "process_resident_memory_bytes", "", [] { return 5e9; });
  redis.coordinator.values = {{"a", "1"}, {"b", "2"}};
  const std::string all = redis.ask("LPOP a\r\nINFO ALL\r\n");
  for (const std::string line :
       {"# Server", "redis_version:7.0.0", "tcp_port:7403", "connected_clients:1", "maxclients:8",
        "used_memory:5000000000", "total_commands_processed:2", "total_connections_received:1",
        "role:master", "errorstat_NOTSUPPORTED:count=1", "db0:keys=2,expires=0,avg_ttl=0"}) {
    INFO(line << "\n" << all);
    CHECK(has(all, "\r\n" + line + "\r\n"));
  }
  const std::string two = redis.ask("INFO Server keyspace\r\n");
  CHECK((has(two, "redis_version:") && has(two, "db0:") && has(two, "loading:0")));
  CHECK_FALSE(has(two, "# Memory"));
}

TEST_CASE("redis info: it counts a sample of the keys, and answers without them too",
          "[api][redis]") {
  RedisWorld redis;
  int scans = 0;
  replication::ScanReply page;
  redis.coordinator.on_scan = [&](const replication::ScanRequest& request) {
    ++scans;
    page.count = request.rows_most;
    page.next = Token{1} << 60;  // a sixteenth of the ring
    return page;
  };
  CHECK(has(redis.ask("INFO\r\n"), "# Stats"));
  CHECK(scans == 0);
  CHECK(has(redis.ask("INFO keyspace\r\n"), "db0:keys=160000,"));
  CHECK(scans == 1);
  page.error = Error{ErrorCode::Unavailable, "too few replicas"};
  const std::string without = redis.ask("INFO all\r\n");
  CHECK(has(without, "# Stats"));
  CHECK_FALSE(has(without, "Keyspace"));
  CHECK(fake::starts(redis.ask("DBSIZE\r\n"), "-UNAVAILABLE"));
  redis.view.reset();
  CHECK(has(redis.ask("INFO all\r\n"), "loading:1"));
}

TEST_CASE("redis errors: a metric names command and reason, and no word of a client",
          "[api][redis]") {
  RedisWorld redis;
  redis.ask("lpush k v\r\nLPUSH k v\r\nSET k v what\r\nGET k\r\nfoo\r\nbar\r\n*1\r\n$x\r\n");
  redis.view.reset();
  redis.ask("GET k\r\n");
  const std::string metrics = redis.registry.render();
  INFO(metrics);
  CHECK(has(metrics, R"({command="LPUSH",reason="NOTSUPPORTED"} 2)"));
  CHECK(has(metrics, R"({command="SET",reason="ERR"} 1)"));
  CHECK(has(metrics, R"({command="unknown",reason="ERR"} 3)"));
  CHECK(has(metrics, R"({command="GET",reason="NOTREADY"} 1)"));
  CHECK(redis.registry.entries("redis_command_errors_total").size() == 4);
}

}  // namespace
}  // namespace parley::api
