// Keyspaces with a separator through the HTTP API and the Redis port, in virtual time.
#include "api/http/scan_request.h"
#include "api/redis/scan_cursors.h"
#include "tests/resp_json.h"
#include "tests/unit/api/doors.h"

namespace parley::api {
namespace {

using fake::body_of;
using fake::has;
using fake::starts;

constexpr Partitioner kSlash{'/'};

Json resp_of(std::string_view bytes) { return take_resp<Json>(bytes); }

struct SortedCluster : Cluster {
  SortedCluster() {
    base.keyspaces[0].partitioner = kSlash;
    publish();
    for (const char* key : {"a/1", "a/2", "a/\xff"}) REQUIRE_FALSE(put(0, key, "v", "all").error);
  }
};

TEST_CASE("doors: another node and port takes the cursor of a range (a binary key)",
          "[api][doors]") {
  SortedCluster cluster;
  const Json page = Json::parse(
      body_of(Doors(cluster, 0).http("GET /v1/default:range?prefix=a/&reverse&limit=1")));
  CHECK(page.at("rows").at(0).at("key_base64") == to_base64("a/\xff"));
  const std::string next = page.at("next");
  Doors other(cluster, 1);
  CHECK(resp_of(other.redis("parley.range a/ rev novalues after " + next)).dump() ==
        R"(["0",["a/2","a/1"]])");
}

TEST_CASE("doors: a wrong range delete names its cause, and deletes nothing", "[api][doors]") {
  SortedCluster cluster;
  Doors doors(cluster, 0);
  const std::string line = "DELETE /v1/default:range?prefix=a/&";
  for (const auto& [query, why] :
       std::map<std::string, std::string>{{"prefix=", "separator"},
                                          {"to=", "to is empty"},
                                          {"limit=-1", "whole number"},
                                          {"limit=0", "1 or more"},
                                          {"after=a/1", "cursor"},
                                          {"after=null", "cursor"},
                                          {"count", "no parameter 'count'"},
                                          {"match=x", "no parameter 'match'"}}) {
    const std::string answer = doors.http(line + query);
    INFO(answer);
    CHECK((starts(answer, "HTTP/1.1 400 ") && has(answer, why) && has(answer, "not_written")));
  }
  for (const char* header : {"If-Match: *\r\n", "Parley-Fence: 1\r\n", "Parley-Context: none\r\n"})
    CHECK(has(doors.http(line, "", header), "has no effect here"));
  for (const std::string words : {"TO", "TO ''", "LIMIT 0", "LIMIT 0 10", "COUNTONLY", "a/1 a/2"})
    CHECK(starts(doors.redis("PARLEY.DELRANGE a/ " + words), "-ERR syntax error written=no"));
  CHECK(has(doors.redis("MULTI\r\nPARLEY.DELRANGE a/\r\nEXEC"), "-EXECABORT"));
  CHECK(has(doors.http("GET /v1/default:range?prefix=a/&count"), R"({"count":3,"next":null)"));
}

TEST_CASE("doors: ranges keep their level and their place in a pipeline (a replica is down)",
          "[api][doors]") {
  SortedCluster cluster;
  const auto owners = cluster.owners("a");
  Doors doors(cluster, owners[0]);
  cluster.kill(owners[1]);
  cluster.publish();
  for (const std::string method : {"GET", "DELETE"})
    CHECK(starts(doors.http(method + " /v1/default:range?prefix=a/&level=all"), "HTTP/1.1 503 "));
  CHECK(has(doors.redis("PARLEY.LEVEL READ all\r\nPARLEY.RANGE a/"), "-UNAVAILABLE"));
  CHECK(has(doors.redis("SELECT 4\r\nPARLEY.DELRANGE a/"), "-UNAVAILABLE written=no"));
  CHECK(doors.redis("PARLEY.DELRANGE a/ TO a/2\r\nWAIT 2 100").ends_with(":1\r\n:1\r\n"));
  CHECK(has(doors.redis("SET a/3 v\r\nPARLEY.DELRANGE a/\r\nSET a/4 v"), ":3\r\n"));
  CHECK(resp_of(doors.redis("PARLEY.RANGE a/ NOVALUES")).dump() == R"(["0",["a/4"]])");
  CHECK(has(doors.redis("PARLEY.DELRANGE a/\r\nPARLEY.RECEIPT"), R"("outcome":"ok")"));
}

TEST_CASE("doors: a program that keeps only the number of a cursor is refused", "[api][doors]") {
  SortedCluster cluster;
  Doors doors(cluster, 0);
  const std::string next = Json::parse(body_of(doors.http("GET /v1/default?limit=1"))).at("next");
  CHECK(has(doors.http("GET /v1/default?from=" + next), R"("count":2,"next":null)"));
  const std::string number = std::to_string(std::stoull(next));
  CHECK(has(doors.http("GET /v1/default?from=" + number), "text and not numbers"));
  CHECK(has(doors.redis("PARLEY.EXPORT " + number), "text and not numbers"));
}

TEST_CASE("doors: a page that is too large for an import ends inside its partition",
          "[api][doors]") {
  const Bytes zeros(800'000, '\0');  // six bytes each in JSON
  replication::ScanReply page;
  page.partitioner = kSlash;
  for (const char* key : {"a/1", "a/2", "a/3", "a/4"}) page.rows.push_back({key, {{zeros, "1"}}});
  ListAnswer answer(page, *read_list_request("/v1/default?values&format=jsonl"));
  while (!answer.write_part()) {
  }
  const HttpReply reply = answer.take();
  replication::ScanRequest next;
  REQUIRE(read_scan_cursor(reply.headers.at(0).second, next).ok());
  CHECK(next.from == kSlash.token_of("a"));
  CHECK(next.after == "a/" + std::to_string(std::ranges::count(reply.body, '\n')));
}

// Its coordinator lists a partition of 22,000 rows among small ones.
struct LargePartition : fake::RedisWorld {
  LargePartition() {
    view->keyspaces[0].partitioner = kSlash;
    for (int i = 0; i < 22'060; ++i) {
      const Bytes key = (i < 60 ? std::to_string(i % 4) : "a") + "/" + std::to_string(i);
      rows.emplace(kSlash.token_of(key), key);
    }
    coordinator.on_scan = [this](const replication::ScanRequest& request) {
      replication::ScanReply page;
      auto row = rows.upper_bound({request.from, request.after.value_or("")});
      for (; row != rows.end() && row->first <= request.last; ++row) {
        if (request.wants != replication::ScanWants::Count) page.rows.push_back({row->second, {}});
        if (++page.count < std::min<std::size_t>(request.rows_most, 3000)) continue;
        std::tie(page.next, page.after) = *row;
        return page;
      }
      page.next = request.last + 1;
      return page;
    };
  }
  std::set<std::pair<Token, Bytes>> rows;
};

TEST_CASE("redis: SCAN crosses a large partition with cursors that fit a double", "[api][redis]") {
  LargePartition redis;
  std::vector<Bytes> keys;
  std::uint64_t cursor = 0;
  int pages = 0, remembered = 0;
  do {
    const std::string line = "SCAN " + std::to_string(cursor) + "\r\n", answer = redis.ask(line);
    if (cursor % 2 == 1) {
      ++remembered;
      const std::string unknown = "SCAN " + std::to_string(cursor ^ 2) + "\r\n";
      CHECK(starts(redis.ask(unknown), "-ERR invalid cursor: inside a large partition"));
      CHECK((redis.ask(line) == answer));
    }
    const Json page = resp_of(answer);
    CHECK(page.at(1).size() <= 10'000);
    keys.insert(keys.end(), page[1].begin(), page[1].end());
    cursor = static_cast<std::uint64_t>(std::stod(page[0].get<std::string>()));
    REQUIRE(++pages < 12);
  } while (cursor != 0);
  CHECK(remembered == 2);
  CHECK(std::ranges::equal(keys, redis.rows, {}, {}, &std::pair<Token, Bytes>::second));
}

TEST_CASE("redis: counts are not extrapolated from partitions", "[api][redis]") {
  LargePartition redis;
  CHECK(redis.ask("DBSIZE\r\n") == ":22060\r\n");
  CHECK(starts(redis.ask("KEYS *\r\n"), "*22060\r\n"));
  CHECK(has(redis.ask("INFO keyspace\r\n"), "db0:keys=12000,"));
  redis.coordinator.on_scan = [&redis, list = redis.coordinator.on_scan](const auto& request) {
    redis.world.run_for(1100ms);
    return list(request);
  };
  const auto visitor = redis.visit();
  visitor->connection->send("DBSIZE\r\n");
  redis.world.run_for(3s);
  CHECK(starts(visitor->received, "-UNAVAILABLE DBSIZE: "));
}

TEST_CASE("scan cursors: the least recently given are forgotten", "[api][redis]") {
  const Bytes padding(GENERATE(0_KiB, 64_KiB), 'x');
  ScanCursors cursors;
  const auto old = cursors.remember("db1", "a/old"), used = cursors.remember("db1", "a/used");
  for (std::size_t i = 0; i < (padding.empty() ? ScanCursors::kMaxKeys : 32); ++i) {
    cursors.remember("db1", std::to_string(i) + padding);
    if (i == 9) CHECK(cursors.remember("db1", "a/used") == used);
  }
  CHECK_FALSE(cursors.find("db1", kSlash, old).ok());
  CHECK(cursors.find("db1", kSlash, used)->after == "a/used");
  CHECK_FALSE(cursors.find("db2", kSlash, used).ok());
}

}  // namespace
}  // namespace parley::api
