// Whole nodes whose samples of the other clocks have become untrue without their knowledge.
#include <array>

#include "tests/sim/cases/http_nodes.h"
#include "tests/sim/cases/timed_keys.h"

namespace parley::sim {
namespace {

constexpr Expiry kShortTtl = Expiry::after(15s);
// Writes below a majority then check the clock too.
const TimedKeys::Settings kAlwaysChecks = {{"replication.clock_check_timeout", "250ms"}};

// Their next request is the first thing that they hear of the world: no gossip reaches them, and
// nothing that they ask by themselves is answered. They have noticed which connections are closed,
// so no failed first attempt tells them the time either.
void stand_still(
    DirectedCluster& cluster, std::string_view names,
    const std::function<void()>& meanwhile = [] {}) {
  cluster.pass(5s);
  for (const char name : names) {
    cluster[name].host().freeze();
    for (const char other : std::string_view("ABCDEFG")) {
      cluster.world().cut_one_way(TimedKeys::address(other), TimedKeys::address(name),
                                  fake::Traffic::Datagrams);
    }
  }
  cluster.pass(20s);
  meanwhile();
  cluster.is_lost = [names, earlier = cluster.is_lost](const TimedKeys::Request& request) {
    using enum runtime::Verb;
    constexpr std::array kOfClients = {Clock,         StoreCopy,        ReadCopy, StoreHint,
                                       CoordinatePut, CoordinateExpiry, Lead};
    return (earlier && earlier(request)) || (names.find(request.from) != names.npos &&
                                             std::ranges::count(kOfClients, request.verb) == 0);
  };
  for (const char name : names) cluster[name].host().resume();
  cluster.pass(100ms);
}

void set_delay(TimedKeys& cluster, Duration one_way) {
  cluster.world().set_latency(one_way, one_way);
}

Duration time_of_put(TimedKeys& cluster, const std::string& key, Expiry expiry) {
  const Instant begun = cluster.world().now();
  REQUIRE(cluster.put('A', key, "value", expiry));
  return cluster.world().now() - begun;
}

TEST_CASE("frozen machine: a TTL counts from the true time (put, touch and batch)") {
  const bool is_lww = GENERATE(false, true);
  const std::string way = GENERATE("put", "touch", "batch");
  CAPTURE(is_lww, way);
  TimedKeys cluster("ABC", 3, is_lww);
  REQUIRE(cluster.batch('A', {{{}, "touch", "value"}}));
  stand_still(cluster, "C");
  if (way == "put") REQUIRE(cluster.put_or_repeat('C', way, "value", kShortTtl));
  if (way == "touch") REQUIRE(cluster.touch('C', way, kShortTtl));
  // A node with a wrong clock does not forward a batch.
  bool is_written = true;
  if (way == "batch") is_written = cluster.batch('C', {{{}, way, "value", kShortTtl}});
  CHECK(cluster.read('A', way, "quorum") == (is_written ? "value" : "nothing"));
}

TEST_CASE("frozen machine: it acknowledges no misdated put (its clock is corrected meanwhile)") {
  const bool is_lww = GENERATE(false, true), is_corrected = GENERATE(false, true);
  CAPTURE(is_lww, is_corrected);
  TimedKeys cluster("ABC", 3, is_lww);
  stand_still(cluster, "C");
  cluster.is_lost = [&, earlier = cluster.is_lost](const TimedKeys::Request& request) {
    if (is_corrected && request.verb == runtime::Verb::StoreCopy) cluster.set_clocks("C", 0s);
    return earlier(request);
  };
  const OpId op = cluster.door('C').mint_op();
  const auto outcome = [&](RetryAge age) {
    client::WriteOptions options{.op = op, .expiry = kShortTtl, .retry_age = age};
    options.is_op_drawn = true;
    return cluster.put_with('C', "key", "value", options);
  };
  const Instant first_sent = cluster.world().now();
  CHECK(outcome({}) == client::Outcome::Unknown);
  // A retry can raise an expiry, but not a stamp.
  CHECK(outcome(cluster.world().now() - first_sent) ==
        (is_lww ? client::Outcome::Unknown : client::Outcome::Ok));
  if (!is_lww) CHECK(cluster.read('A', "key", "quorum") == "value");
}

TEST_CASE("frozen machine: a caller's repeat raises the expiry (also at the leader, also swept)") {
  const bool is_serial = GENERATE(false, true);
  const Duration pause = GENERATE(0s, 60s);
  CAPTURE(is_serial, to_millis(pause));
  HttpNodes nodes;
  const std::string op = nodes.op_id(), line = "PUT /v1/default/key?blind&ttl=15s";
  REQUIRE(nodes.status('C', "GET /v1/default/key") == 404);
  stand_still(nodes.cluster, "C");
  const api::Json first = nodes.ask('C', line, op, "value");
  REQUIRE(first["status"] == 504);
  CHECK(first.dump().find("had been paused") != std::string::npos);
  CHECK(first.dump().find("available instead") == std::string::npos);  // That would hide the pause.
  nodes.cluster['C'].host().loop().set_wall_skew(0s);
  nodes.cluster.heal();
  nodes.cluster.pass(pause);
  REQUIRE(nodes.cluster.read('A', "key", "all") == "nothing");
  REQUIRE(nodes.status('A', line + (is_serial ? "&level=serial" : ""), op, "value") == 200);
  nodes.cluster.pass(10s);
  for (const char at : {'A', 'B', 'C'}) CHECK(nodes.cluster.read(at, "key", "one") == "value");
}

TEST_CASE("frozen machine: it stamps no write whose caller may repeat it (lww, an own op-id)") {
  TimedKeys cluster("ABC", 3, true);
  cluster.own_op = cluster.door('C').mint_op();
  stand_still(cluster, "C", [&] { REQUIRE(cluster.write('A', "key", "quorum", "earlier")); });
  REQUIRE(cluster.put('C', "key", "later"));
  CHECK(cluster.read('A', "key", "quorum") == "later");
}

TEST_CASE("frozen machine: a put that was rightly dated is ok (another member's clock jumps)") {
  TimedKeys cluster("ABC", 3, GENERATE(false, true));
  cluster.pass(5s);
  int copies = 0;
  cluster.is_lost = [&](const TimedKeys::Request& request) {
    if (request.verb == runtime::Verb::StoreCopy && ++copies == 1) cluster.set_clocks("B", 1h);
    return request.verb == runtime::Verb::StoreCopy && request.to == 'C';
  };
  CHECK(cluster.put('A', "key", "value", kShortTtl));
  CHECK(copies == 2);  // It was sent once.
}

TEST_CASE("frozen machine: below a majority it misdates only until a member has answered") {
  TimedKeys cluster("ABC", 3, false);
  cluster.write_level = "one";
  stand_still(cluster, "C");
  REQUIRE(cluster.put('C', "first", "value", kShortTtl));
  cluster.pass(50ms);
  REQUIRE(cluster.put('C', "second", "value", kShortTtl));
  cluster.heal();
  cluster.pass(5s);
  CHECK(cluster.read('A', "first", "all") == "nothing");
  CHECK(cluster.read('A', "second", "all") == "value");
}

TEST_CASE("frozen machine: a touch and a retry check its clock at one (whatever the option says)") {
  HttpNodes nodes;
  const std::string target = " /v1/default/key?level=one&ttl=";
  const bool is_touch = GENERATE(false, true);
  if (is_touch) REQUIRE(nodes.status('C', "PUT" + target + "1h", "", "value") == 200);
  stand_still(nodes.cluster, "C");
  const std::string retry = nodes.op_id() + "Parley-Retry-Age: 1s\r\n";
  REQUIRE((is_touch ? nodes.status('C', "PATCH" + target + "15s")
                    : nodes.status('C', "PUT" + target + "15s&blind", retry, "value")) == 200);
  nodes.cluster.heal();
  nodes.cluster.pass(5s);
  CHECK(nodes.cluster.read('A', "key", "all") == "value");
}

TEST_CASE("frozen machine: it dates no hint for a write that an owner may have (the default)") {
  TimedKeys cluster("ABC", 1, false);
  const std::string key = cluster.key_of("A");
  cluster.write_level = "any";
  REQUIRE(cluster.put('C', key, "first", kShortTtl));
  stand_still(cluster, "C");
  cluster.world().cut_one_way(TimedKeys::address('A'), TimedKeys::address('C'));
  CHECK_FALSE(cluster.put('C', key, "value", kShortTtl));
  cluster.heal();
  cluster.set_clocks("C", 0s);
  cluster.pass(5s);
  CHECK(cluster.read('A', key, "one") == "value");
}

TEST_CASE("clock check: an ordinary put with a TTL needs none") {
  TimedKeys cluster("ABC", 3, false);
  cluster.pass(5s);
  bool has_asked = false;
  cluster.is_lost = [&has_asked](const auto& request) {
    has_asked |= request.verb == runtime::Verb::Clock;
    return false;
  };
  REQUIRE(cluster.put('A', "key", "value", kShortTtl));
  CHECK_FALSE(has_asked);
}

TEST_CASE("frozen machine: it does not confirm another one (two of a key's three owners)") {
  TimedKeys cluster("ABCDE", 3, true);
  cluster.own_op = cluster.door('A').mint_op();  // So the write asks for clocks first.
  const std::string key = cluster.key_of("ADE");
  stand_still(cluster, "DE");
  const bool is_written = cluster.put('D', key, "value", kShortTtl);
  cluster.heal();
  cluster.pass(5s);
  CHECK(cluster.read('A', key, "quorum") == (is_written ? "value" : "nothing"));
}

TEST_CASE("frozen machine: a TTL counts from the true time (levels that need no other node)") {
  TimedKeys cluster("ABC", 3, false, kAlwaysChecks);
  cluster.write_level = GENERATE("one", "any");
  stand_still(cluster, "C");
  REQUIRE(cluster.put('C', "key", "value", kShortTtl));
  cluster.heal();
  cluster.pass(5s);
  CHECK(cluster.read('A', "key", "all") == "value");
}

TEST_CASE("frozen machine: it dates no hint by its late clock (the only owner is down)") {
  TimedKeys cluster("ABC", 1, false, kAlwaysChecks);
  const std::string key = cluster.key_of("A");
  cluster.write_level = "any";
  cluster.stop('A');
  stand_still(cluster, "C");
  CHECK_FALSE(cluster.put('C', key, "value", kShortTtl));
  cluster.set_clocks("C", 0s);
  CHECK(cluster.put('C', key, "value", kShortTtl));
}

TEST_CASE("frozen machine: it adds nothing to a counter that has expired meanwhile") {
  const std::string level = GENERATE("one", "quorum");
  TimedKeys cluster("ABC", 3, false, level == "one" ? kAlwaysChecks : TimedKeys::Settings());
  REQUIRE_FALSE(cluster.door('C').apply("key", {Command{"ADD", "1000"}}).error);
  REQUIRE(cluster.touch('C', "key", kShortTtl));
  stand_still(cluster, "C");
  REQUIRE_FALSE(cluster.door('C').apply("key", {Command{"ADD", "1"}}, {}, level).error);
  cluster.heal();
  cluster.pass(5s);
  CHECK(cluster.read('A', "key", "all") == "1");
}

TEST_CASE("frozen machine: no minority confirms itself (all three owners, of seven members)") {
  TimedKeys cluster("ABCDEFG", 3, true);
  // The neighbours by id are asked first.
  const auto layout = cluster['A'].layout();
  std::map<NodeId, char> by_id;
  for (const auto& one : layout->members)
    by_id[one.record.node] = TimedKeys::name_at(one.record.address);
  std::string frozen, others;
  for (const auto& [node, name] : by_id) (frozen.size() < 3 ? frozen : others) += name;
  const std::string key = cluster.key_of(frozen);
  set_delay(cluster, 1ms);
  REQUIRE(cluster.put(frozen[0], key, "value", kShortTtl));
  stand_still(cluster, frozen);
  cluster.own_op = cluster.door('A').mint_op();  // So the write asks for clocks first.
  CHECK_FALSE(cluster.put(frozen[0], key, "value", kShortTtl));
  cluster.set_clocks(frozen, 0s);
  cluster.heal();
  cluster.pass(5s);
  CHECK(cluster.put(others[0], key, "value", kShortTtl));
}

TEST_CASE("frozen machine: it stamps no forwarded write whose time ran out meanwhile") {
  TimedKeys cluster("ABC", 1, true, kAlwaysChecks);
  const std::string key = cluster.key_of("C");
  cluster.write_level = GENERATE("one", "quorum");
  REQUIRE(cluster.put('A', key, "first"));
  cluster['C'].host().freeze();
  REQUIRE_FALSE(cluster.put('A', key, "late"));
  cluster.pass(GENERATE(2s, 20s));
  cluster['C'].host().resume();
  cluster.set_clocks("C", 0s);
  cluster.pass(5s);
  CHECK(cluster.read('A', key, "one") == "first");
}

TEST_CASE("frozen machine: it stores no forwarded touch whose time ran out meanwhile (at quorum)") {
  TimedKeys cluster("ABCD", 3, false);
  const std::string key = cluster.key_of("C", "AB");
  REQUIRE(cluster.put('D', key, "value"));
  cluster.pass(5s);
  cluster['C'].host().freeze();
  REQUIRE_FALSE(cluster.touch('D', key, Expiry::after(1h)));
  cluster['C'].host().resume();
  cluster.set_clocks("C", 0s);
  cluster.pass(5s);
  CHECK(cluster.door('A').read(key, "all").values.at(0).expires == WallTime{});
}

TEST_CASE("clock check: it costs one round trip, and a question to each of a majority") {
  const std::string members = GENERATE("ABC", "ABCDEFG");
  TimedKeys cluster(members, 3, false, kAlwaysChecks);
  const std::string key = cluster.key_of("A");
  set_delay(cluster, 5ms);
  time_of_put(cluster, key, kShortTtl);
  std::size_t questions = 0;
  cluster.is_lost = [&questions](const auto& request) {
    if (request.verb == runtime::Verb::Clock) ++questions;
    return false;
  };
  for (const char* level : {"one", "quorum"}) {
    cluster.write_level = level;
    cluster.pass(1s);
    questions = 0;
    const auto plain_ms = to_millis(time_of_put(cluster, key, {}));
    CHECK(questions == 0);
    cluster.pass(1s);
    const auto timed_ms = to_millis(time_of_put(cluster, key, kShortTtl));
    CAPTURE(members, level, plain_ms, timed_ms, questions);
    CHECK((timed_ms - plain_ms < 15 && questions <= members.size() / 2 + 2));
  }
}

TEST_CASE("clock check: writes at one wait only once for members that have fallen silent") {
  TimedKeys cluster("ABC", 3, false, kAlwaysChecks);
  cluster.write_level = "one";
  time_of_put(cluster, "key", kShortTtl);
  GENERATE(false, true) ? cluster.cut_off('A') : cluster.kill("BC");
  CHECK(time_of_put(cluster, "key", kShortTtl) < 300ms);
  for (int i = 0; i < 30; ++i) {
    cluster.pass(500ms);
    CHECK(time_of_put(cluster, std::to_string(i), kShortTtl) < 50ms);
  }
}

TEST_CASE("clock check: its timeout holds for writes at one (a clock jumps in a minority)") {
  TimedKeys cluster("ABCDE", 3, false, {{"replication.clock_check_timeout", "50ms"}});
  const std::string key = cluster.key_of("A");
  cluster.write_level = "one";
  time_of_put(cluster, key, kShortTtl);
  cluster.pass(1s);
  cluster.kill("CDE");
  cluster.set_clocks("B", 60s);
  CHECK(time_of_put(cluster, key, kShortTtl) < 200ms);
}

TEST_CASE("clock check: writes at one do not wait for distant members (a short timeout)") {
  TimedKeys cluster("ABC", 3, false, {{"replication.clock_check_timeout", GENERATE("0s", "50ms")}});
  cluster.write_level = "one";
  set_delay(cluster, 40ms);
  for (int i = 0; i < 2; ++i) {
    time_of_put(cluster, "key", kShortTtl);
    cluster.pass(500ms);
  }
  CHECK(time_of_put(cluster, "key", kShortTtl) < 100ms);  // 80 ms are the client's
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
  // A put that has got a late stamp ends as unknown, and its caller writes again.
  REQUIRE((cluster.put('C', "key", "third") || cluster.put('C', "key", "third")));
  cluster.pass(3s);
  CHECK(cluster.read('A', "key", "quorum") == "third");
}

TEST_CASE("frozen machine: a lease has its full length (it leads the key)") {
  TimedKeys cluster("ABC", 3, false);
  const std::string key = cluster.key_of("C", "AB");
  // A leader that has to prepare hears the clocks anyway. This one can propose at once.
  REQUIRE_FALSE(cluster.door('C').apply(key, {{"LOCK", "first", "4900"}}).error);
  stand_still(cluster, "C");
  // With an op-id of the library's, the client's time would give the late clock away.
  const OpId op = cluster.door('C').mint_op();
  REQUIRE_FALSE(cluster.door('C').apply(key, {{"LOCK", "second", "15000"}}, op).error);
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
  cluster.is_lost = nullptr;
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
