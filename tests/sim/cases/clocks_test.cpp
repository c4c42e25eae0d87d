// Whole nodes whose samples of the other clocks have become untrue without their knowledge.
#include "tests/sim/cases/timed_keys.h"

namespace parley::sim {
namespace {

constexpr Expiry kShortTtl = Expiry::after(15s);

// Their next request is the first thing that they hear of the world.
void stand_still(
    TimedKeys& cluster, std::string_view names, const std::function<void()>& meanwhile = [] {}) {
  cluster.pass(5s);
  for (const char name : names) cluster[name].host().freeze();
  cluster.pass(20s);
  meanwhile();
  for (const char name : names) {
    cluster[name].host().resume();
    for (const char other : {'A', 'B', 'C', 'D', 'E'}) {
      cluster.world().cut_one_way(TimedKeys::address(other), TimedKeys::address(name),
                                  fake::Traffic::Datagrams);
    }
  }
}

TEST_CASE("frozen machine: a TTL counts from the true time (put, touch and batch)") {
  const bool is_lww = GENERATE(false, true);
  const std::string way = GENERATE("put", "touch", "batch");
  CAPTURE(is_lww, way);
  TimedKeys cluster("ABC", 3, is_lww);
  REQUIRE(cluster.batch('A', {{{}, "touch", "value"}}));
  stand_still(cluster, "C");
  if (way == "put") REQUIRE(cluster.put('C', way, "value", kShortTtl));
  if (way == "touch") REQUIRE(cluster.touch('C', way, kShortTtl));
  // A node with a wrong clock does not forward a batch.
  const bool is_written = way != "batch" || cluster.batch('C', {{{}, way, "value", kShortTtl}});
  CHECK(cluster.read('A', way, "quorum") == (is_written ? "value" : "nothing"));
}

TEST_CASE("frozen machine: it does not confirm another one (two of a key's three owners)") {
  TimedKeys cluster("ABCDE", 3, false);
  const std::string key = cluster.key_of("ADE");
  stand_still(cluster, "DE");
  const bool is_written = cluster.put('D', key, "value", kShortTtl);
  cluster.heal();
  cluster.pass(5s);
  CHECK(cluster.read('A', key, "quorum") == (is_written ? "value" : "nothing"));
}

TEST_CASE("frozen machine: it refuses a TTL (it has the only copy)") {
  TimedKeys cluster("ABC", 1, false);
  const std::string key = cluster.key_of("C");
  stand_still(cluster, "C");
  CHECK_FALSE(cluster.put('C', key, "value", kShortTtl));
  cluster.set_clocks("C", 0s);
  CHECK(cluster.put('C', key, "value", kShortTtl));
}

TEST_CASE("frozen machine: the last writer wins (also with only one other node left)") {
  TimedKeys cluster("ABC", 3, true);
  REQUIRE(cluster.put('C', "key", "first"));
  const bool loses_one = GENERATE(false, true);
  cluster.is_lost = [](const auto& request) {
    return request.body.find("second") != ByteView::npos && request.to == 'C';
  };
  stand_still(cluster, "C", [&] {
    REQUIRE(cluster.put('A', "key", "second"));
    if (loses_one) cluster.kill("B");
  });
  cluster.heal();
  REQUIRE(cluster.put('C', "key", "third"));
  cluster.pass(3s);
  CHECK(cluster.read('A', "key", "quorum") == "third");
}

TEST_CASE("frozen machine: a lease has its full length (it leads the key)") {
  TimedKeys cluster("ABC", 3, false);
  const std::string key = cluster.key_of("C", "AB");
  REQUIRE_FALSE(cluster.door('C').apply(key, {{"LOCK", "first", "1"}}).error);
  stand_still(cluster, "C");
  REQUIRE_FALSE(cluster.door('C').apply(key, {{"LOCK", "second", "15000"}}).error);
  cluster.kill("C");
  CHECK(cluster.door('A').apply(key, {{"LOCK", "third", "15000"}}).error.value_or(Error{}).code ==
        ErrorCode::ConditionFailed);
}

TEST_CASE("frozen machine: it shows no value that has expired meanwhile") {
  TimedKeys cluster("ABC", 3, false);
  REQUIRE(cluster.put('C', "key", "value", kShortTtl));
  stand_still(cluster, "C");
  CHECK(cluster.read('C', "key", "quorum") == "nothing");
}

TEST_CASE("frozen machine: what it truncates stays in the trash for the full time") {
  TimedKeys cluster("ABC", 3, false, {{"membership.trash_time", "15s"}});
  REQUIRE(cluster.put('C', "key", "value"));
  stand_still(cluster, "C");
  const auto fill = [](auto& request) { request.setName("default"); };
  cluster.door('C').core().run(client::admin_call(
      client::admin_ask(&client::AdminClient::truncateKeyspaceRequest, fill, client::kReadNothing),
      Door::kTimeout, false, [](const auto&) {}));
  cluster.pass(12s);
  CHECK(std::ranges::any_of(cluster['A'].layout()->keyspaces,
                            &membership::KeyspaceRecord::is_dropped));
}

TEST_CASE("corrected clocks: a node that has not heard of it drops no value") {
  TimedKeys cluster("ABC", 3, GENERATE(false, true));
  cluster.set_clocks("ABC", 1h);
  cluster.pass(10s);
  REQUIRE(cluster.put('C', "earlier", "value", Expiry::after(24h)));
  cluster.pass(1s);
  cluster.is_lost = [](const auto& request) { return request.from == 'C'; };
  for (const char other : {'A', 'B'})
    cluster.world().cut(TimedKeys::address('C'), TimedKeys::address(other),
                        fake::Traffic::Datagrams);
  cluster.set_clocks("AB", 0s);
  cluster.pass(GENERATE(4s, 12s));  // its samples are still fresh, or not
  REQUIRE(cluster.put('A', "key", "value", Expiry::after(10min)));
  cluster.pass(15s);
  cluster.heal();
  cluster.pass(15s);
  CHECK(cluster.total("ABC", "expired_values_total") == 0);
  CHECK(cluster.read('A', "key", "all") == "value");
}

TEST_CASE("corrected clocks: a node that is cut off does not keep the earlier time") {
  TimedKeys cluster("ABC", 3, false);
  REQUIRE(cluster.put('C', "key", "value", Expiry::after(50s)));
  cluster.set_clocks("ABC", 55s);
  cluster.pass(5s);
  cluster.cut_off('C');
  cluster.set_clocks("ABC", 0s);
  cluster.pass(15s);
  CHECK(cluster.read('C', "key", "one") == "value");
}

TEST_CASE("clocks: a key's majority goes on with TTLs (most members are gone)") {
  const auto factor = GENERATE(1U, 3U);
  TimedKeys cluster("ABCDE", factor, true);
  const std::string key = cluster.key_of("A", "B");
  cluster.pass(5s);
  cluster.kill(factor == 1 ? "BCDE" : "CDE", Death::PowerCut);
  for (const Duration pause : {0s, 12s, 60s}) {
    cluster.pass(pause);
    REQUIRE(cluster.put('A', key, "value", kShortTtl));
    REQUIRE(cluster.touch('A', key, kShortTtl));
    CHECK(cluster.read('A', key, "quorum") == "value");
  }
}

}  // namespace
}  // namespace parley::sim
