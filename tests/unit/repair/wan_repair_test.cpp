// Repair between two data centres of three nodes, with real stores on virtual time.
#include "repair/purge/purge.h"
#include "repair/wan/recent_digests.h"
#include "repair/wan/wan_window.h"
#include "tests/unit/replication/range_cluster.h"
#include "tests/unit/replication/wan_cluster.h"

namespace parley::repair::wan_test {
namespace {

using membership::Layout;
using replication::Outcome;
using replication::test::RangeCluster;
using runtime::Verb;

struct Sites : replication::test::WanCluster {
  using WanCluster::WanCluster;
  ~Sites() {
    for (const auto& [i, repair] : repairs) {
      nodes[i].replication->observe(nullptr);
      nodes[i].store->get().observe(nullptr);
    }
  }
  // Other nodes answer no repair call.
  void begin(std::initializer_list<std::size_t> which = {0, 1, 2, 3, 4, 5}) {
    for (const std::size_t i : which) {
      auto& node = nodes[i];
      const auto view = [&node] { return node.view; };
      node.host->loop().set_busy(has_clients);
      pacers[i] = std::make_unique<runtime::Pacer>(node.host->loop(), pacer_metrics[i], [this] {
        return runtime::SpareRate::Load{served()};
      });
      repairs[i] = make_repair({repair_options, node.host->loop(), *node.rpc, node.store->get(),
                                node.replication->replica(), node.replication->hints(), view,
                                Logger{}, *node.metrics, *pacers[i]},
                               Random(std::uint64_t{200 + i}));
      node.replication->observe(repairs[i].get());
      node.store->get().observe(repairs[i].get());
      repairs[i]->start();
      purges[i] = std::make_unique<Purge>(
          PurgeWorld{purge_options, node.host->loop(), *node.rpc, node.store->get(),
                     *node.replication, *repairs[i], view, [] { return true; },
                     [](const std::function<void()>& done) { done(); }, [](const Error&) {},
                     Logger{}, *node.metrics, [] { return false; }},
          PurgeState{});
    }
  }
  std::uint64_t served() const {
    return has_clients ? static_cast<std::uint64_t>(to_millis(world.now().time_since_epoch())) : 0;
  }
  void edit(const std::function<void(Layout&)>& change) {
    const Layout layout = membership::lettered::after(*base.layout, change);
    for (std::size_t i = 0; i < nodes.size(); ++i)
      base.members[i].record.ring = layout.members[i].record.ring;
    take_layout(layout);
    for (const auto& [i, repair] : repairs) repair->view_changed(nodes[i].view);
  }
  void set_west(std::uint32_t factor) {
    edit([factor](Layout& layout) {
      REQUIRE(alter_keyspace(layout, "default", {.factors = {{"east", 3}, {"west", factor}}}).ok());
    });
  }
  void set_delay(Duration each_way) {
    for (std::size_t i = 0; i < nodes.size(); ++i) {
      for (std::size_t j = 0; j < nodes.size(); ++j) {
        if (i / 3 != j / 3) world.rules(address(i), address(j)) = {each_way, each_way};
      }
    }
  }
  void forbid_comparisons() {
    for (const auto& [i, repair] : repairs) refuse(i, Verb::SyncCompare, ErrorCode::NotReady);
  }
  // As records, or as hints for a target.
  void fill(std::size_t at, std::size_t keys, std::size_t bytes,
            std::optional<std::size_t> target = {}) {
    const Bytes set = RangeCluster::version(1, Bytes(bytes, 'v'));
    const auto stored = [](const auto& result) { PARLEY_CHECK(result.ok()); };
    for (std::size_t n = 0; n < keys; ++n) {
      const auto key = record_key(RangeCluster::row(n));
      auto& floor = *nodes[at].replication;
      target ? floor.hints().add(id(*target), key, set, false, stored)
             : floor.replica().merge(key, set, storage::Durability::Fsync, stored);
      if (n % 256 == 0) world.run_for(0ms);
    }
    world.run_for(0ms);
  }
  // Of all records of the node; 0: it has none.
  std::uint64_t sum(std::size_t at) {
    std::uint64_t all = 0;
    for (std::size_t group = 0; group < kGroupCount; ++group) {
      for (const auto one :
           repairs.at(at)->slot_index()->group_sums(storage::kDefaultKeyspace, group))
        all += one;
    }
    return all;
  }
  double total(const std::string& metric) const {
    double all = 0;
    for (const auto& node : nodes) all += node.metrics->total(metric).value_or(0);
    return all;
  }
  double wan_bytes() const { return total("repair_wan_bytes_total"); }
  double seconds_until(const std::function<bool()>& done, Duration limit = 60s) {
    const Instant begun = world.now();
    while (!done() && world.now() < begun + limit) world.run_for(50ms);
    REQUIRE(done());
    return to_seconds(world.now() - begun);
  }
  std::int64_t behind_ms(std::size_t at, std::size_t peer) {
    const auto rows = repairs.at(at)->status();
    return std::ranges::find(rows, id(peer), &SyncRow::peer)->behind_ms;
  }

  bool has_clients = false;
  RepairOptions repair_options;
  PurgeOptions purge_options;
  std::map<std::size_t, MetricRegistry> pacer_metrics;
  std::map<std::size_t, std::unique_ptr<runtime::Pacer>> pacers;
  std::map<std::size_t, std::unique_ptr<Repair>> repairs;
  std::map<std::size_t, std::unique_ptr<Purge>> purges;
};

struct Fill {
  std::size_t keys = 0, bytes = 0, rate = 0;
  bool has_clients = false, is_one_partition = false;

  // From one node to one node.
  double seconds(Duration each_way) const {
    Sites c({3, 0});
    REQUIRE(c.repair_options.max_wan_rate.set(rate).ok());
    if (is_one_partition) c.base.keyspaces[0].partitioner = {'/'};
    c.has_clients = has_clients;
    c.dead = {1, 2, 4, 5};
    c.publish();
    c.set_delay(each_way);
    c.begin({0, 3});
    c.fill(0, keys, bytes);
    c.set_west(3);
    const double took =
        c.seconds_until([&] { return c.repairs[3]->sources(false).contains(c.id(0)); });
    CHECK(c.sum(3) == c.sum(0));
    // The last answer is charged after it has left.
    const double sent = c.nodes[0].metrics->total("repair_wan_bytes_total").value_or(0);
    CHECK(sent - static_cast<double>(bytes) < 1.05 * took * static_cast<double>(rate));
    CHECK(c.calls(Verb::SyncStore) == 0);
    return took;
  }
  void check() const {
    const double near = seconds(1ms), far = seconds(40ms), farthest = seconds(100ms);
    WARN(keys << " keys: " << near << " s, " << far << " s at 40 ms, " << farthest
              << " s at 100 ms");
    CHECK(far <= 1.5 * near);
    CHECK(farthest <= 2 * near);
  }
};

TEST_CASE("wan copy: delay adds little to a fill, which keeps to the rate", "[repair][dc]") {
  Fill{2000, 4000, 2_MiB, false, GENERATE(false, true)}.check();
}

TEST_CASE("wan copy: delay adds little to a fill (default rate, and clients or large values)",
          "[.wan_fill]") {
  const std::size_t rate = RepairOptions().max_wan_rate();
  Fill{20'000, 1000, rate, true}.check();
  Fill{8000, 16'000, rate}.check();
}

TEST_CASE("wan copy: it ends (the lowest rate, and values that take seconds)", "[repair][dc]") {
  CHECK(Fill{12, 200'000, 64_KiB}.seconds(100ms) < 50);
}

TEST_CASE("wan copy: three new owners take from all earlier ones, and share what they get",
          "[.wan_fill]") {
  const auto seconds = [](Duration each_way) {
    Sites c({3, 0});
    REQUIRE(c.repair_options.max_wan_rate.set(1_MiB).ok());
    REQUIRE(c.repair_options.list_keys.set(16).ok());  // so that the data fill many pages
    c.set_delay(each_way);
    c.begin();
    for (const std::size_t i : {0U, 1U, 2U}) c.fill(i, 2500, 6000);
    c.set_west(3);
    double took = 0;
    for (const std::size_t i : {3U, 4U, 5U}) {
      took += c.seconds_until([&] { return c.repairs[i]->sources(true).size() == 5; });
      CHECK(c.sum(i) == c.sum(0));
    }
    WARN(took << " s, and copies across: " << c.wan_bytes() / 15e6);
    CHECK(c.wan_bytes() < 2.5 * 15e6);
    return took;
  };
  const double near = seconds(1ms);
  CHECK(seconds(40ms) <= 1.5 * near);
}

TEST_CASE_METHOD(Sites, "wan hints: they cross once at the rate, and reach all owners",
                 "[repair][dc]") {
  REQUIRE(repair_options.max_wan_rate.set(2_MiB).ok());
  fill(0, 1000, 8000, kWest);
  begin();
  forbid_comparisons();
  const double took = seconds_until([&] { return hints_at(0) == 0; });
  CHECK(took > 3.8);
  CHECK(took < 5.5);
  CHECK(wan_bytes() < 8.4e6);
  fill(0, 1000, 8000);
  for (const std::size_t i : {3U, 4U, 5U}) CHECK(sum(i) == sum(0));
  CHECK(sum(1) == 0);
}

TEST_CASE_METHOD(Sites, "wan hints: what the target cannot store is not passed on",
                 "[repair][dc]") {
  fill_disk(kWest);
  fill(0, 3, 10, kWest);
  begin();
  forbid_comparisons();
  world.run_for(3s);
  CHECK(wan_bytes() > 0);
  CHECK(hints_at(0) == 3);
  CHECK(sum(4) == 0);
}

TEST_CASE_METHOD(Sites,
                 "wan comparisons: a silent centre holds up no local one, and shows as behind",
                 "[repair][dc]") {
  begin();
  world.run_for(5s);
  for (const std::size_t i : {3U, 4U, 5U}) refuse(i, Verb::SyncCompare, std::nullopt);
  for (std::size_t keys = 1; keys < 5; ++keys) {
    for (const std::size_t i : {3U, 4U, 5U}) repairs[0]->member_returned(id(i));
    world.run_for(3s);
    fill(1, keys, 10);
    repairs[0]->member_returned(id(1));
    seconds_until([&] { return sum(0) == sum(1); }, 200ms);
  }
  world.run_for(100ms);
  CHECK(behind_ms(0, 1) < 500);
  CHECK(behind_ms(0, 3) > 12'000);
  seconds_until([&] { return sum(3) == sum(0); }, 10s);
}

TEST_CASE_METHOD(Sites, "wan comparisons: they fetch a missed write, and none that is under way",
                 "[repair][dc]") {
  set_delay(40ms);
  begin({0, 3});
  world.run_for(3s);
  calls(Verb::SyncFetch);
  const double before = wan_bytes();
  const std::size_t keys = GENERATE(3U, 2000U);
  for (std::size_t n = 0; n < 2000; ++n, world.run_for(4ms)) {
    if (n == 500) hold(0, "missed", RangeCluster::version(1, "v"));
    if (n % 500 == 0) repairs[0]->member_returned(id(3));
    if (n % 500 == 0) repairs[3]->member_returned(id(0));
    const auto store = [this, n, keys](std::size_t at) {
      nodes[at].replication->replica().merge(record_key(std::to_string(n % keys)),
                                             RangeCluster::version(n + 1, "v"),
                                             storage::Durability::Fsync, [](const auto&) {});
    };
    const std::size_t origin = n % keys % 2 * 3;
    store(origin);
    nodes[0].host->loop().start_timer(world.now() + 70ms, [=] { store(3 - origin); });
  }
  CHECK(record(3, "missed").digest != 0);
  CHECK(calls(Verb::SyncFetch) == 1);
  CHECK(calls(Verb::SyncStore) == 0);
  WARN("bytes of comparisons for each write: " << (wan_bytes() - before) / 2000);
  CHECK(wan_bytes() - before < 2000 * 100);
}

TEST_CASE_METHOD(Sites,
                 "wan comparisons: a rebuild waits for the other centre, and a join does not",
                 "[repair][dc]") {
  const bool joins = GENERATE(true, false);
  base.members[2].record.serves = false;
  edit([joins](Layout& layout) {
    if (joins) layout.members[2].record.ring.status = ring::RingStatus::Joining;
  });
  begin();
  for (const std::size_t i : {0U, 1U, 3U, 4U, 5U}) fill(i, 20, 100'000);
  cut_off(kWest);
  bool is_done = false;
  repairs[2]->when_compared([&] { is_done = true; });
  world.run_for(10s);
  CHECK(sum(2) == sum(0));
  CHECK(is_done == joins);
  CHECK(repairs[2]->comparisons().missing.size() == (joins ? 0 : 3));
  world.heal_all();
  seconds_until([&] { return is_done; });
  CHECK(wan_bytes() < 100'000);
}

TEST_CASE_METHOD(Sites, "wan damage: local answers repair a record, and remote ones do not",
                 "[repair][dc]") {
  begin();
  forbid_comparisons();
  for (std::size_t i = 0; i < 6; ++i) hold(i, "k", RangeCluster::version(i < 2 ? 2 : 1, "v"));
  damage(0, "k");
  const auto damaged = record(0, "k").digest;
  dead = {1};
  publish();
  repairs[0]->record_damaged(record_key("k"));
  world.run_for(5s);
  CHECK(record(0, "k").digest == damaged);
  dead = {3, 4, 5};
  publish();
  seconds_until([&] { return record(0, "k").digest == record(1, "k").digest; });
}

TEST_CASE("wan damage: the only local copy needs all owners", "[repair][dc]") {
  Sites c({3, 1});
  c.begin();
  c.forbid_comparisons();
  const std::size_t west = c.owners_in(Sites::kWest).at(0);
  for (std::size_t i = 0; i < 3; ++i) c.hold(i, "k", RangeCluster::version(i + 1, "v"));
  c.damage(west, "k");
  c.world.cut(Sites::address(west), Sites::address(2));
  c.repairs[west]->record_damaged(c.record_key("k"));
  c.world.run_for(5s);
  c.world.heal_all();
  c.seconds_until([&] { return c.record(west, "k").digest == c.record(2, "k").digest; });
}

TEST_CASE("wan cleanup: a centre without replicas hands its records over in few calls",
          "[repair][dc]") {
  Sites c({3, 0});
  c.begin();
  c.forbid_comparisons();
  c.fill(3, 1500, 10);
  const auto all = c.sum(3);
  c.cut_off(Sites::kWest);
  c.world.run_for(10s);
  CHECK(c.sum(3) == all);
  c.world.heal_all();
  c.world.run_for(70s);
  CHECK(c.sum(3) == 0);
  for (const std::size_t i : {0U, 1U, 2U}) CHECK(c.sum(i) == all);
  CHECK(c.calls(Verb::SyncList) < 12);
}

TEST_CASE("wan cleanup: records and hints go to their local owners (a cut)", "[repair][dc]") {
  Sites c({1, 3});
  c.cut_off(Sites::kWest);
  c.begin();
  c.fill(0, 30, 10);
  const auto all = c.sum(0);
  c.fill(0, 30, 10, 1);
  c.world.run_for(10s);
  CHECK(c.hints_at(0) == 0);
  CHECK(c.sum(0) != all);
  CHECK(c.sum(0) + c.sum(1) + c.sum(2) == all);
}

TEST_CASE_METHOD(Sites, "wan purge: it waits for a centre that is cut off, and nothing returns",
                 "[repair][dc]") {
  REQUIRE(purge_options.after.set(1s).ok());
  begin();
  auto erase = request("k", "", "local_quorum", 5s);
  erase.value.reset();
  erase.context = put(0, "k", "v", "all").context;
  cut_off(kWest);
  REQUIRE(write(0, erase).outcome == Outcome::Ok);
  world.run_for(20s);
  CHECK(sum(0) != 0);
  nodes[0].replication->hints().drop({}, [](const auto&) {});
  world.heal_all();
  world.run_for(60s);
  for (std::size_t i = 0; i < 6; ++i) CHECK(sum(i) == 0);
}

TEST_CASE("wan purge: an old disk is set aside (its centre has no replicas any more)",
          "[repair][dc]") {
  const Sites c({3, 0});
  const membership::View& view = *c.nodes[Sites::kWest].view;
  PurgeReports reports;
  for (std::size_t i = 0; i < 3; ++i) {
    PurgeReport& report = reports[c.id(i)];
    report.ring = stage_of(view);
    report.numbers.stage = 9;
    report.serves = true;
  }
  storage::Inventory disk;
  disk.with_records.insert(storage::kDefaultKeyspace);
  CHECK_FALSE(judge_old_disk(view, reports, 9, disk).keeps_some());
  reports[c.id(1)].serves = false;
  CHECK(judge_old_disk(view, reports, 9, disk).keeps_some());
}

TEST_CASE("wan window: it follows the time and the size of its calls", "[repair][dc]") {
  WanWindow window;
  for (int i = 0; i < 99; ++i) window.answered(200ms, 256_KiB);
  CHECK(window.calls() == WanWindow::kMaxCalls);
  window.answered(200ms, 10_MiB);
  CHECK(window.calls() == 3);
  for (int i = 0; i < 99; ++i) window.answered(2s, 256_KiB);
  CHECK(window.calls() == 1);
}

TEST_CASE("recent digests: they hold for one keyspace and a short time", "[repair][dc]") {
  RecentDigests recent;
  const Instant now{9s};
  recent.add(1, 77, now);
  CHECK(recent.contains(1, 77, now + RecentDigests::kPeriod));
  CHECK_FALSE(recent.contains(1, 77, now + 2 * RecentDigests::kPeriod));
  CHECK_FALSE(recent.contains(2, 77, now));
}

}  // namespace
}  // namespace parley::repair::wan_test
