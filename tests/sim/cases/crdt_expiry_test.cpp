// Counters and CRDT sets that expire, on whole nodes.
#include "base/collection.h"
#include "tests/sim/cases/directed_cluster.h"
#include "tests/sim/run/option_draw.h"

namespace parley::sim {
namespace {

// One counter, or one set of numbers, of which tests see the sum.
struct ExpiringCrdt {
  explicit ExpiringCrdt(ValueType its_type = ValueType::Counter, bool purges = false)
      : type(its_type), cluster("ABC", 3, [purges](SimProcess& node) {
          turn_purges(node.config(), purges);
          REQUIRE(node.config().replication.expiry_grace.set(1s).ok());
        }) {}

  void set_default_ttl(Duration ttl) {
    const auto edit = [ttl](auto& layout) {
      return alter_keyspace(layout, "default", {.ttl_ms = to_millis(ttl)});
    };
    REQUIRE(cluster.propose('A', edit).ok());
    cluster.pass(1s);
  }
  Command addition(int number) const {
    return {type == ValueType::Counter ? "ADD" : "ADDMEMBER", std::to_string(number)};
  }
  void add(char at, int number, const char* level) {
    const auto result = cluster.door(at).apply(key, {addition(number)}, {}, level);
    INFO(result.error.value_or(Error{}).message);
    REQUIRE(result.has_changed);
  }
  void must_succeed(const auto& call) {
    const auto results = std::make_shared<std::vector<client::WriteResult>>();
    call([results](const client::WriteResult& result) { results->push_back(result); });
    REQUIRE(cluster.comes_true([&] { return !results->empty(); }));
    if (const auto& error = results->front().error) FAIL(error->message);
  }
  void expire(char at, Expiry expiry, const char* level) {
    client::WriteOptions options;
    options.level = level;
    options.expiry = expiry;
    must_succeed([&](auto done) {
      cluster.door(at).core().run(
          client::expire_call({key, std::nullopt, std::nullopt}, options, Door::kTimeout, done));
    });
  }
  void batch(const client::BatchWrite& write) {
    must_succeed([&](auto done) {
      client::run_batch(cluster.door('A').core(), {write, {{}, "other", "value"}}, {},
                        Door::kTimeout, done);
    });
  }
  void create(Expiry expiry) {
    add('C', 1000, "all");
    expire('A', expiry, "all");
  }
  // It still hears the clocks of the others, so its sweeper goes on.
  void keep_records_from(char name) {
    using enum runtime::Verb;
    cluster.is_lost = [name](const DirectedCluster::Request& request) {
      const bool is_repair = request.verb >= SyncCompare && request.verb <= DeliverHints;
      return (request.from == name || request.to == name) &&
             (is_repair || request.verb == StoreCopy);
    };
  }
  void heal() {
    cluster.heal();
    cluster.pass(20s);
  }
  int sum(const char* level = "all") {
    const auto read = cluster.door('B').read(key, level);
    if (read.error) FAIL(read.error->message);
    if (read.values.empty()) return 0;
    REQUIRE(read.values.size() == 1);
    const auto numbers = decode_collection(type, read.values.front().value);
    int all = 0;
    for (const ByteView number : *numbers) all += std::stoi(Bytes(number));
    return all;
  }
  double metric(char at, const char* name) { return cluster[at].metrics().total(name).value_or(0); }

  const ValueType type;
  DirectedCluster cluster;
  std::string key = "key";
};

TEST_CASE("CRDT expiry: a change survives concurrent updates (a healthy cluster)") {
  ExpiringCrdt crdt(GENERATE(ValueType::Counter, ValueType::CrdtSet));
  // The update begins at each step of the change, and before it. So in some rounds each has read
  // the value before the other one writes.
  constexpr Duration kHop = 5ms;
  crdt.cluster.world().set_latency(kHop, kHop);
  for (const Expiry later : {Expiry::never(), Expiry::after(1h), Expiry::after(1s)}) {
    const bool shortens = later == Expiry::after(1s);
    std::vector<std::string> keys;
    for (int hops = 0; hops <= 8; ++hops) {
      keys.push_back(crdt.key += "x");
      crdt.create(Expiry::after(shortens ? 3600s : 1s));
      auto& loop = crdt.cluster.world().node(Door::kAddress).loop();
      loop.start_timer(loop.now() + hops * kHop, [&crdt, key = crdt.key] {
        client::run_apply(crdt.cluster.door('C').core(), key, {crdt.addition(1)}, {},
                          Door::kTimeout, [](const auto&) {});
      });
      crdt.cluster.pass(4 * kHop);
      crdt.expire('A', later, "quorum");
    }
    crdt.cluster.pass(2s);
    for (const std::string& key : keys) {
      CAPTURE(later.millis, key);
      crdt.key = key;
      CHECK(crdt.sum() == (shortens ? 0 : 1001));
    }
  }
}

TEST_CASE("CRDT expiry: a change at a minority outlasts more rewrites than that of a plain key") {
  ExpiringCrdt crdt;
  DirectedCluster& cluster = crdt.cluster;
  const int lifetimes = GENERATE(1, 16, 17);
  crdt.set_default_ttl(1s);
  crdt.add('C', 1000, "all");
  REQUIRE(cluster.write('C', "plain", "all"));
  cluster.cut_off('C');
  for (const char* key : {"plain", "key"}) {
    crdt.key = key;
    crdt.expire('C', Expiry::never(), "one");
  }
  Door& door = cluster.door('A');
  for (int i = 0; i < lifetimes; ++i) {
    cluster.pass(1100ms);
    crdt.add('A', 1, "quorum");
    const Bytes context = door.read("plain", "quorum").context;
    REQUIRE_FALSE(door.write({"plain", "next", context}, "quorum", door.mint_op()).error);
  }
  crdt.heal();
  CHECK(cluster.read('A', "plain", "all") == "nothing");
  CHECK(crdt.sum() == (lifetimes <= 16 ? 1000 + lifetimes : 0));
}

TEST_CASE("CRDT expiry: an update keeps what it wrongly takes for expired") {
  ExpiringCrdt crdt(GENERATE(ValueType::Counter, ValueType::CrdtSet));
  const bool minority_knows = GENERATE(false, true);
  crdt.create(Expiry::after(3s));
  crdt.cluster.cut_off('C');
  crdt.expire(minority_knows ? 'C' : 'A', Expiry::never(), minority_knows ? "one" : "quorum");
  crdt.cluster.pass(6s);
  for (const int number : {1, 2})
    crdt.add(minority_knows ? 'A' : 'C', number, minority_knows ? "quorum" : "one");
  crdt.heal();
  CHECK(crdt.sum() == 1003);
  crdt.add('C', 10, "quorum");
  CHECK(crdt.sum() == 1013);
}

TEST_CASE("CRDT expiry: an update keeps a string that it wrongly takes for expired") {
  ExpiringCrdt crdt;
  REQUIRE(crdt.cluster.write('A', crdt.key, "all"));
  crdt.expire('A', Expiry::after(3s), "all");
  crdt.keep_records_from('C');
  crdt.expire('A', Expiry::never(), "quorum");
  crdt.cluster.pass(6s);
  crdt.add('C', 1, "one");
  crdt.heal();
  CHECK(crdt.cluster.door('A').read(crdt.key, "all").values.size() == 2);
}

TEST_CASE("CRDT expiry: sweeper and purge destroy nothing at a replica that missed a change") {
  ExpiringCrdt crdt(ValueType::CrdtSet, true);
  crdt.create(Expiry::after(3s));
  crdt.keep_records_from('C');
  crdt.add('C', 1, "one");
  crdt.expire('A', Expiry::after(60s), "quorum");
  REQUIRE(crdt.cluster.comes_true([&] { return crdt.metric('C', "expired_values_total") > 0; }));
  crdt.cluster.kill("C");  // with the copies that it was sending
  crdt.cluster.start("C");
  crdt.cluster.pass(5s);
  crdt.cluster.is_lost = [](const auto& one) { return one.verb == runtime::Verb::DeliverHints; };
  CHECK(crdt.sum() == 1001);
  crdt.heal();
  for (const char at : {'A', 'B', 'C'})
    REQUIRE(crdt.cluster.comes_true([&] { return crdt.metric(at, "purged_records_total") > 0; }));
  crdt.add('C', 2, "one");
  CHECK(crdt.sum() == 2);
}

TEST_CASE("CRDT expiry: a change wins over the keyspace's TTL (many lifetimes behind a cut)") {
  ExpiringCrdt crdt;
  crdt.set_default_ttl(1s);
  crdt.add('C', 1000, "all");
  crdt.cluster.cut_off('C');
  crdt.expire('A', Expiry::never(), "quorum");
  for (int i = 0; i < 20; ++i) {
    crdt.cluster.pass(1100ms);
    crdt.add('C', 1, "one");
  }
  crdt.heal();
  CHECK(crdt.sum() == 1020);
}

TEST_CASE("CRDT expiry: a counter that begins anew again and again stays small") {
  const char* level = GENERATE("one", "quorum", "serial");
  const bool is_one_down = GENERATE(false, true);
  CAPTURE(level, is_one_down);
  ExpiringCrdt crdt;
  crdt.set_default_ttl(200ms);
  if (is_one_down) crdt.cluster.stop('C');
  for (int i = 0; i < 24; ++i) {
    crdt.cluster.pass(300ms);
    crdt.add('A', 1, level);
  }
  crdt.expire('A', Expiry::never(), "quorum");
  CHECK(crdt.sum("quorum") == 1);
  const auto copies = crdt.cluster.door('A').inspect(crdt.key);
  REQUIRE(copies.ok());
  const int max_expired = is_one_down || level == std::string("serial") ? 16 : 12;
  for (const auto& copy : copies->replicas)
    CHECK(std::ranges::count(copy.version, ',') <= max_expired);
}

TEST_CASE("CRDT expiry: a change neither undoes a delete nor ends what was created after it") {
  ExpiringCrdt crdt;
  crdt.create(Expiry::after(10s));
  crdt.keep_records_from('C');
  REQUIRE(crdt.cluster.write('A', crdt.key, "quorum", std::nullopt));
  SECTION("a touch") { crdt.expire('C', Expiry::after(GENERATE(5s, 3600s)), "one"); }
  SECTION("an update that has the earlier expiry") { crdt.add('C', 2, "one"); }
  crdt.add('A', 1, "quorum");
  crdt.heal();
  CHECK(crdt.sum() == 1);
}

TEST_CASE("CRDT expiry: a batch sets, touches and deletes a counter (an update behind a cut)") {
  ExpiringCrdt crdt;
  crdt.batch({{}, crdt.key, "1000", Expiry::after(10s), ValueType::Counter});
  REQUIRE(crdt.sum() == 1000);
  crdt.keep_records_from('C');
  crdt.add('C', 1, "one");
  crdt.cluster.kill("C");
  crdt.cluster.pass(2s);
  crdt.batch({{}, crdt.key, {}, Expiry::never(), {}, true});
  crdt.cluster.start("C");
  crdt.heal();
  CHECK(crdt.sum() == 1001);
  crdt.batch({{}, crdt.key});
  crdt.add('C', 2, "quorum");
  CHECK(crdt.sum() == 2);
}

TEST_CASE("CRDT expiry: a watch hears of it, and no list has the key") {
  ExpiringCrdt crdt;
  Door& door = crdt.cluster.door('A');
  crdt.create(Expiry::after(10s));
  const auto first = door.follow("now");
  REQUIRE(first.ok());
  REQUIRE(door.list({}).rows.size() == 1);
  crdt.cluster.pass(15s);
  const auto page = door.follow(first->position);
  REQUIRE((page.ok() && !page->events.empty()));
  CHECK(page->events.back().key == crdt.key);
  CHECK(page->events.back().values.empty());
  for (const auto wants : {client::ScanWants::Keys, client::ScanWants::Values}) {
    client::ScanOptions options;
    options.wants = wants;
    CHECK(door.list(options).rows.empty());
  }
}

TEST_CASE("CRDT expiry: a change reaches the update of a former owner") {
  ExpiringCrdt crdt;
  crdt.key = crdt.cluster.key_of("AB");
  crdt.create(Expiry::after(3s));
  crdt.cluster.cut_off('C');
  crdt.add('C', 1, "one");
  crdt.expire('A', Expiry::never(), "quorum");
  crdt.cluster.alter_factor('A', 2);
  crdt.cluster.pass(30s);
  crdt.heal();
  REQUIRE(crdt.cluster.settles("ABC"));
  CHECK(crdt.sum() == 1001);
}

TEST_CASE("CRDT expiry: a wrong clock behind a cut destroys nothing") {
  ExpiringCrdt crdt;
  crdt.create(Expiry::after(40s));
  crdt.cluster.kill("C");
  crdt.cluster.cut_off('C');
  crdt.cluster['C'].host().loop().set_wall_skew(GENERATE(1h, -1h));
  crdt.cluster.start("C");
  REQUIRE(crdt.cluster.comes_true([&] { return crdt.cluster['C'].ready(); }));
  crdt.add('C', 1, "one");
  crdt.heal();
  crdt.add('A', 2, "all");
  CHECK(crdt.sum() == 1003);
  crdt.cluster.pass(20s);
  CHECK(crdt.sum() == 0);
}

TEST_CASE("CRDT expiry: where the last writer wins, a total that was put expires as a string") {
  ExpiringCrdt crdt;
  const auto edit = [](auto& layout) {
    return create_keyspace(layout, "ks2", Random(1).id<KeyspaceId>(),
                           {3, membership::ConflictRule::LastWriterWins});
  };
  REQUIRE(crdt.cluster.propose('A', edit).ok());
  crdt.cluster.pass(1s);
  crdt.batch({"ks2", crdt.key, "1000", Expiry::after(3s), ValueType::Counter});
  crdt.key = full_key(2, crdt.key);
  for (const char* level : {"one", "serial"}) {
    CHECK(crdt.cluster.door('A').apply(crdt.key, {crdt.addition(1)}, {}, level).outcome ==
          client::Outcome::NotWritten);
  }
  CHECK(crdt.sum() == 1000);
  crdt.cluster.pass(4s);
  CHECK(crdt.sum() == 0);
}

}  // namespace
}  // namespace parley::sim
