// Expiry on five nodes in virtual time, under both conflict rules.
#include "membership/placement.h"
#include "replication/expiry/sweeper.h"
#include "replication/peer_calls.h"
#include "replication/version/deleted.h"
#include "replication/version/expiry.h"
#include "tests/unit/replication/test_cluster.h"

namespace parley::replication::test {
namespace {

struct Expiring : Cluster {
  explicit Expiring(bool last_writer = false) {
    if (last_writer) let_the_last_writer_win();
  }
  // Replaces what a read at the same level finds.
  WriteReply set(std::size_t at, const std::optional<Bytes>& value, Expiry expiry,
                 const std::string& level = "quorum", const Bytes& key = "k") {
    const Bytes context = get(at, key, level).context;
    WriteRequest one = request(key, "", level);
    if (!context.empty()) one.context = context;
    one.value = value;
    one.op = ops.id<OpId>();  // a restarted node of this cluster draws the same ones again
    one.expiry = expiry;
    return write(at, one);
  }
  WriteRequest touching(Expiry expiry, const std::string& level = "quorum") const {
    WriteRequest one = request("k", "", level);
    one.value.reset();
    one.touch = Touch::AndGet;
    one.expiry = expiry;
    return one;
  }
  // "-": there is none.
  Bytes value(std::size_t at, const std::string& level = "quorum") {
    const ReadReply read = get(at, "k", level);
    if (read.error) return to_text(read.error->code);
    REQUIRE(read.values.size() <= 1);
    return read.found ? read.values[0].value : "-";
  }
  std::uint64_t listed(std::size_t at, ScanWants wants) {
    std::uint64_t count = 0;
    Token from = 0;
    do {
      std::optional<ScanReply> page;
      coordinator(at).scan(
          {keyspace(), from, {}, wants, 1000, *parse_level("quorum"), world.now() + 2s},
          [&](ScanReply reply) { page = std::move(reply); });
      REQUIRE(world.run_until([&] { return page.has_value(); }, 3s));
      REQUIRE(page->outcome == Outcome::Ok);
      count += page->count;
      from = page->next;
    } while (from != 0);
    return count;
  }
  bool has_bytes(std::size_t at, const Bytes& key = "k") {
    return !is_deleted(*VersionSet::decode(record(at, key).value));
  }
  void down(std::size_t i) {
    kill(i);
    publish();
  }
  void up(std::size_t i) {
    start(i);
    publish();
    world.run_for(3s);
  }
  void skew(std::size_t i, Duration by) { nodes[i].host->loop().set_wall_skew(by); }

  Random ops{std::uint64_t{5}};
  const std::vector<std::size_t> own = owners("k");
  const std::size_t other = others("k")[0];
};

TEST_CASE("expiry: hides a value from reads and listings, and what it replaced too", "[expiry]") {
  Expiring c(GENERATE(false, true));
  REQUIRE_FALSE(c.set(c.other, "old", {}, "all").error);
  c.down(c.own[0]);
  REQUIRE_FALSE(c.set(c.other, "new", Expiry::after(10s)).error);
  const ReadValue seen = c.get(c.other, "k", "quorum").values.at(0);
  CHECK((seen.ttl_ms > 9900 && seen.ttl_ms <= 10'000));
  CHECK(c.inspect(c.other, "k").replicas[1].expires == seen.expires);
  for (const std::uint64_t count : {1U, 0U}) {
    for (const auto wants : {ScanWants::Keys, ScanWants::Values, ScanWants::Count}) {
      CHECK(c.listed(c.other, wants) == count);
    }
    c.world.run_for(10s);
  }
  CHECK(c.value(c.own[1], "one") == "-");
  c.up(c.own[0]);
  CHECK(c.listed(c.own[0], ScanWants::Keys) == 0);
  CHECK(c.value(c.own[0]) == "-");
}

TEST_CASE("touch: keeps the version, and outlasts a replica that missed it", "[expiry]") {
  Expiring c(GENERATE(false, true));
  CHECK(c.write(c.other, c.touching({})).touched.value().values == 0);
  CHECK(c.record(c.own[0], "k").condition == storage::Condition::Missing);
  const WriteReply put = c.set(c.other, "v", Expiry::after(10s), "all");
  c.down(c.own[0]);
  CHECK(c.write(c.other, c.touching({}, "all")).outcome == Outcome::NotWritten);
  const WriteReply touch = c.write(c.other, c.touching({}));
  REQUIRE_FALSE(touch.error);
  CHECK(touch.touched.value().had_expiry);
  CHECK(touch.touched.value().value == "v");
  CHECK(state_of(touch, c.id(c.own[0])) == ReplicaState::Hinted);
  c.up(c.own[0]);
  c.world.run_for(75s);
  REQUIRE_FALSE(c.has_bytes(c.own[0]));
  CHECK(c.get(c.own[0], "k", "quorum").values.at(0).version == put.version);
  CHECK(c.has_bytes(c.own[0]));
}

TEST_CASE("touch: does not undo a delete that its replica missed", "[expiry]") {
  Expiring c(GENERATE(false, true));
  REQUIRE_FALSE(c.set(c.other, "v", {}, "all").error);
  c.down(c.own[0]);
  const bool by_past_time = GENERATE(false, true);
  REQUIRE_FALSE((by_past_time ? c.write(c.other, c.touching(Expiry::at({1})))
                              : c.set(c.other, std::nullopt, {}))
                    .error);
  c.up(c.own[0]);
  CHECK(c.write(c.own[0], c.touching(Expiry::after(1h), "one")).touched.value().values == 1);
  CHECK(c.value(c.other, "all") == "-");
}

TEST_CASE("expiry: a hint carries it, but takes no touch (level any, no owner up)", "[expiry]") {
  Expiring c(GENERATE(false, true));
  for (const std::size_t owner : c.own) c.down(owner);
  REQUIRE_FALSE(c.set(c.other, "v", Expiry::after(10s), "any").error);
  CHECK(c.write(c.other, c.touching({}, "any")).outcome == Outcome::NotWritten);
  CHECK(c.value(c.other, "any") == "v");
  c.world.run_for(10s);
  CHECK(c.value(c.other, "any") == "-");
}

TEST_CASE("expiry: two wrong clocks of five neither hide, show nor destroy a value", "[expiry]") {
  Expiring c(GENERATE(false, true));
  const Duration skew = GENERATE(Duration(24h), Duration(-24h));
  for (const std::size_t i : {c.own[0], c.own[1]}) c.skew(i, skew);
  REQUIRE_FALSE(c.set(c.own[0], "v", Expiry::after(5s), "all").error);
  REQUIRE_FALSE(c.write(c.own[1], c.touching(Expiry::after(100s), "all")).error);
  c.world.run_for(90s);
  CHECK(c.value(c.own[0]) == "v");
  CHECK(c.listed(c.own[0], ScanWants::Keys) == 1);
  c.world.run_for(10s);
  CHECK(c.value(c.own[0]) == "-");
  CHECK(c.listed(c.own[0], ScanWants::Keys) == 0);
}

TEST_CASE("expiry: an unconfirmed clock serves no majority, and sweeps nothing", "[expiry]") {
  Expiring c;
  const std::size_t at = c.own[0];
  c.nodes[at].has_heard_clocks = false;
  c.skew(at, 24h);
  REQUIRE_FALSE(c.set(at, "v", Expiry::after(1h), "all").error);
  c.world.run_for(5s);
  CHECK(c.value(at) == "clock_skew");
  CHECK(c.value(at, "one") == "-");
  c.nodes[at].host->loop().start_timer(c.world.now() + 50ms,
                                       [&] { c.nodes[at].has_heard_clocks = true; });
  CHECK(c.get(at, "k", "quorum").values.at(0).ttl_ms < to_millis(1h));
}

TEST_CASE("expiry: a touch at one takes no time from an unconfirmed clock", "[expiry]") {
  Expiring c;
  REQUIRE_FALSE(c.set(c.other, "v", Expiry::never(), "all").error);
  c.nodes[c.own[0]].has_heard_clocks = false;
  c.skew(c.own[0], -24h);
  REQUIRE_FALSE(c.write(c.own[0], c.touching(Expiry::after(1h), "one")).error);
  c.world.run_for(5s);
  CHECK(c.value(c.other, "all") == "v");
}

TEST_CASE("expiry: a touch is forwarded to one owner only (that owner is silent)", "[expiry]") {
  Expiring c;
  REQUIRE_FALSE(c.set(c.own[0], "v", Expiry::never(), "all").error);
  for (const std::size_t owner : c.own)
    c.nodes[owner].rpc->refuse(runtime::Verb::CoordinatePut, std::nullopt);
  CHECK(c.write(c.other, c.touching(Expiry::after(1h))).outcome == Outcome::Unknown);
  CHECK(c.nodes[c.other].rpc->calls[runtime::Verb::CoordinatePut] == 1);
}

TEST_CASE("expiry: an owner takes a write that a node of 0.6 forwards under its own verb",
          "[expiry]") {
  Expiring c;
  WriteRequest put = c.request("k", "v", "all");
  put.op.octets[0] = 1;
  put.expiry = Expiry::after(1h);
  const runtime::Target to{c.base.members[c.own[0]].record.peer(), c.id(c.own[0]), 2s,
                           placement_tag(c.base)};
  bool is_ok = false;
  const auto call = kCoordinateExpiry.send(
      *c.nodes[c.other].rpc, to, CoordinatePutRequest::of({c.keyspace(), "k", {}}, put),
      [&](const Result<WriteReply>& reply) { is_ok = reply && !reply->error; });
  REQUIRE(c.world.run_until([&] { return is_ok; }, 2s));
  CHECK(c.get(c.other, "k", "all").values.at(0).ttl_ms > to_millis(59min));
}

TEST_CASE("expiry: a time in the past deletes a value that only a fast clock hides", "[expiry]") {
  Expiring c(GENERATE(false, true));
  REQUIRE_FALSE(c.set(c.own[0], "v", Expiry::after(2s), "all").error);
  c.skew(c.own[1], 3s);
  CHECK(c.get(c.own[1], "k", "quorum").has_expired);
  REQUIRE_FALSE(c.write(c.own[1], c.touching(Expiry::at({1}))).error);
  CHECK(c.value(c.own[0]) == "-");
}

TEST_CASE("expiry: nothing is written (a bad time)", "[expiry]") {
  Expiring c;
  for (const Expiry bad : {Expiry::after(0s), Expiry::after(-1s), Expiry::at({0}),
                           Expiry::at({INT64_MAX}), Expiry{Expiry::Kind::After, INT64_MAX}}) {
    CHECK(c.set(c.other, "v", bad).error.value().code == ErrorCode::InvalidArgument);
  }
  CHECK(c.record(c.own[0], "k").condition == storage::Condition::Missing);
}

TEST_CASE("expiry: a retry does not write a swept value again, unlike a repeat without its age",
          "[expiry]") {
  Expiring c(GENERATE(false, true));
  WriteRequest put = c.request("k", "v", "all", 100s);
  put.op.octets[0] = 1;
  put.expiry = Expiry::after(1s);
  const std::string version = c.write(c.other, put).version;
  c.world.run_for(65s);
  REQUIRE_FALSE(c.has_bytes(c.own[0]));
  // Without its age, a repeat cannot tell this attempt from one that a paused machine has misdated.
  const bool is_marked = GENERATE(true, false);
  if (is_marked) put.retry_age = 65s;
  CHECK(c.write(c.other, put).version == version);
  CHECK(c.value(c.other) == (is_marked ? "-" : "v"));
}

TEST_CASE("sweeper: drops just the expired values, alike on all replicas", "[expiry]") {
  Expiring c;
  const std::vector<Expiry> times = {Expiry::after(10s), Expiry::after(100s), Expiry::never()};
  constexpr std::size_t kKeys = 300;
  for (std::size_t i = 0; i < kKeys; ++i) {
    REQUIRE_FALSE(
        c.set(i % 5, Bytes(i % 2 * 5000, 'v'), times[i % 3], "all", std::to_string(i)).error);
  }
  if (GENERATE(false, true)) c.restart_all();
  for (const std::size_t gone : {1U, 2U}) {
    c.world.run_for(90s);
    for (std::size_t i = 0; i < kKeys; ++i) {
      const std::string key = std::to_string(i);
      REQUIRE(c.has_bytes(c.owners(key)[0], key) == (i % 3 >= gone));
      REQUIRE_FALSE(c.inspect(0, key).diverged);
    }
  }
}

TEST_CASE("sweeper: writers that outrun it are slowed, and it tells its lag", "[expiry]") {
  Expiring c(false);
  REQUIRE(c.options.expiry_grace.set(1s).ok());
  REQUIRE(c.options.max_sweep_rate.set(100).ok());
  const auto metric = [&c](const char* name) { return c.nodes[0].metrics->total(name).value(); };
  int written = 0;
  const auto time_of_put = [&](Expiry expiry) {
    WriteRequest one = c.request(std::to_string(written++), "v", "quorum");
    one.expiry = expiry;
    const Instant begun = c.world.now();
    REQUIRE_FALSE(c.write(0, one).error);
    return c.world.now() - begun;
  };
  while (written < 3000) time_of_put(Expiry::after(1s));
  c.world.run_for(6s);
  CHECK(metric("expiry_lag_seconds") > 3);
  while (written < 10'000 && time_of_put(Expiry::after(1s)) < 20ms) continue;
  CHECK(metric("expiry_delayed_writes_total") > 0);
  CHECK(time_of_put(Expiry::never()) < 20ms);

  REQUIRE(c.options.max_sweep_rate.set(100'000).ok());
  c.world.run_for(6s);
  CHECK(metric("expiry_lag_seconds") == 0);
  CHECK(time_of_put(Expiry::after(1s)) < 20ms);
}

TEST_CASE("sweeper: writers outrun a round only once the next purge has ended", "[expiry]") {
  Expiring c(false);
  REQUIRE(c.options.max_sweep_rate.set(100).ok());
  for (int i = 0; i < 500; ++i) {
    WriteRequest one = c.request(std::to_string(i), "v", "all");
    one.expiry = Expiry::after(1s);
    REQUIRE_FALSE(c.write(0, one).error);
  }
  c.world.run_for(2s);
  Replication& node = *c.nodes[0].replication;
  const auto is_outrun_after_purge = [&] {
    const WallTime now = node.time().unchecked();
    c.nodes[0].rpc->fence().set({.mark = now, .horizon = now});
    node.sweeper().horizon_changed();
    c.world.run_for(200ms);
    REQUIRE(node.sweeper().erased_to() == WallTime{});
    for (int i = 0; i < 2000; ++i) node.sweeper().stored({.expiry = now.millis + to_millis(1h)});
    return node.sweeper().is_outrun();
  };
  CHECK_FALSE(is_outrun_after_purge());
  CHECK(is_outrun_after_purge());
  c.world.run_for(1200ms);
  CHECK(node.sweeper().is_outrun());  // although a pass has ended meanwhile
  c.world.run_for(20s);
  CHECK_FALSE(node.sweeper().is_outrun());
}

TEST_CASE("expiry: a majority behaves like one copy (random outages and wrong clocks)",
          "[expiry]") {
  Expiring c(GENERATE(false, true));
  Random random(GENERATE(std::uint64_t{1}, std::uint64_t{2}, std::uint64_t{3}));
  Bytes value = "-";
  int last_step = 0;  // at which the value is there
  constexpr auto kStep = 25s;
  for (int step = 0; step < 100; ++step) {
    INFO("step " << step);
    const Instant end = c.world.now() + kStep;
    const std::size_t away = random.below(5), wrong = random.below(5);
    const auto any = [&] { return (away + 1 + random.below(4)) % 5; };
    c.down(away);
    c.skew(wrong, random.below(2) == 0 ? 24h : -24h);
    c.nodes[wrong].clock_is_off = true;
    if (step > last_step) value = "-";
    const int steps = static_cast<int>(random.below(5));
    const Expiry expiry = steps == 4 ? Expiry::never() : Expiry::after(kStep * steps + kStep / 2);
    const std::uint64_t what = random.below(10);
    if (what < 5) last_step = expiry.is_never() ? INT32_MAX : step + steps;
    if (what < 2) {
      value = std::to_string(step);
      REQUIRE_FALSE(c.set(any(), value, expiry).error);
    } else if (what < 5) {
      const WriteReply touch = c.write(any(), c.touching(expiry));
      REQUIRE_FALSE(touch.error);
      REQUIRE(touch.touched.value().value == (value == "-" ? "" : value));
    } else if (what == 5) {
      value = "-";
      REQUIRE_FALSE(c.set(any(), std::nullopt, {}).error);
    }
    REQUIRE(c.value(any()) == value);
    c.up(away);
    c.world.run_for(end - c.world.now());
    c.skew(wrong, 0s);
    c.nodes[wrong].clock_is_off = false;
  }
}

}  // namespace
}  // namespace parley::replication::test
