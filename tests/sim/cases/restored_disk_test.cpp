// A node starts on a snapshot of its disk: whether the others notice, and what the node keeps.
#include "tests/sim/cases/directed_cluster.h"
#include "tests/sim/eventual/client_host.h"
#include "tests/sim/run/option_draw.h"

namespace parley::sim {
namespace {

// B is down, so A alone knows what C has stored since the snapshot. A has just restarted, and saves
// nothing by its timer for some seconds.
struct OnlyWitness {
  OnlyWitness() {
    REQUIRE(cluster.write('A', "before", "all"));
    cluster['A'].disk_delay = [this] { return disk_delay_of_a; };
    restart('A');
    cluster.stop('B');
    cluster.pass(1s);
    snapshot = cluster['C'].snapshot();
  }
  void restart(char name) {
    cluster.stop(name);
    cluster[name].start();
    REQUIRE(cluster.comes_true([&] { return cluster[name].ready(); }));
    cluster.pass(1s);
  }
  void increment() {
    REQUIRE(cluster.door('A').apply("counter", {{"INCR"}}).outcome == client::Outcome::Ok);
    cluster.pass(100ms);
  }
  // What B and the restored C show, once they have met A. Anti-entropy is held up, so that C can
  // only serve its old disk or wait for its rebuild.
  std::string counter_after_restore() {
    cluster.is_lost = [](const auto& request) {
      return request.verb == runtime::Verb::SyncCompare ||
             request.verb == runtime::Verb::DeliverHints;
    };
    cluster['C'].disk().restore(snapshot.disk);
    cluster.start("AC");
    cluster.pass(5s);
    cluster.start("B");
    if (!cluster.comes_true([this] { return cluster['C'].ready(); }, 5s)) cluster.heal();
    REQUIRE(cluster.settles("ABC"));
    cluster.stop('A');
    return cluster.read('C', "counter", "quorum");
  }

  Duration disk_delay_of_a{};
  DirectedCluster cluster{"ABC"};
  Snapshot snapshot;
};

TEST_CASE("snapshot: it is noticed (the only witness was stopped)") {
  OnlyWitness test;
  test.increment();
  test.cluster.stop('A');
  test.cluster.kill("C");
  CHECK(test.counter_after_restore() == "1");
}

TEST_CASE("snapshot: it is noticed (the only witness was stopped amid a slow save)") {
  OnlyWitness test;
  DirectedCluster& cluster = test.cluster;
  test.disk_delay_of_a = 60s;
  cluster.start("B");  // A begins to save this boot
  cluster.pass(500ms);
  cluster.kill("B");
  cluster.pass(1s);
  const Snapshot snapshot = cluster['C'].snapshot();
  REQUIRE(cluster.write('C', "last", "one"));
  cluster.pass(2s);
  cluster.stop('A');
  test.disk_delay_of_a = 0s;
  cluster.kill("C");
  cluster['C'].disk().restore(snapshot.disk);
  cluster.start("AC");
  CHECK(cluster.comes_true([&] { return cluster['C'].lives() > snapshot.life + 1; }, 5s));
}

TEST_CASE("snapshot: it is noticed (the only witness lost its power after the node's end)") {
  OnlyWitness test;
  test.increment();
  GENERATE(false, true) ? test.cluster.stop('C') : test.cluster.kill("C");
  test.cluster.pass(1s);
  test.cluster.kill("A", Death::PowerCut);
  CHECK(test.counter_after_restore() == "1");
}

TEST_CASE("snapshot: it is noticed (the only witness of a later boot lost its power)") {
  OnlyWitness test;
  const bool has_record = GENERATE(true, false);
  CAPTURE(has_record);
  test.cluster.is_lost = [has_record](const auto& request) {
    return !has_record && request.verb == runtime::Verb::MemberSync;
  };
  test.restart('C');
  test.increment();
  test.cluster.kill("AC", Death::PowerCut);
  CHECK(test.counter_after_restore() == "1");
}

TEST_CASE("snapshot: the node's own disk is taken for none (its boot's record never arrived)") {
  OnlyWitness test;
  DirectedCluster& cluster = test.cluster;
  cluster.is_lost = [](const auto& request) { return request.verb == runtime::Verb::MemberSync; };
  test.restart('C');
  test.increment();
  const std::string down = GENERATE("A", "AC");
  cluster.kill(down, Death::PowerCut);
  cluster.heal();
  cluster.start(down + "B");
  const std::uint64_t boots = cluster['C'].lives();
  REQUIRE(cluster.settles("ABC"));
  cluster.pass(15s);
  CHECK(cluster['C'].lives() == boots);
  CHECK(cluster.read('A', "counter", "all") == "1");
}

// C is down, and has a snapshot from before the purge of `deleted`. Its disk has that key as a
// record and as a hint, and the only copy of `lone`.
struct BeforePurge {
  // It also has so many records and hints of 4 KiB, which are not deleted.
  explicit BeforePurge(int large = 0) : large_keys(large) {
    REQUIRE(cluster['C'].config().purge.erase_old_disk.set(true).ok());
    edit([](auto& layout) {
      return create_keyspace(layout, "ks2", Random(1).id<KeyspaceId>(), {1});
    });
    REQUIRE(cluster.write('C', lone, "all"));
    cluster.stop('B');
    REQUIRE(cluster.write('C', "deleted", "quorum"));
    Bytes noise(4_KiB, '\0');  // or a flush would make room by compressing it
    for (Random random(1); char& byte : noise) byte = static_cast<char>(random.next());
    for (int i = 0; i < large_keys; ++i)
      REQUIRE(cluster.write('C', std::to_string(i), "quorum", noise));
    cluster.pass(1s);
    snapshot = cluster['C'].snapshot();
    cluster.start("B");
    REQUIRE(cluster.settles("ABC"));
    REQUIRE(cluster.write('A', "deleted", "all", std::nullopt));
    REQUIRE(cluster.write('A', "late", "all"));
    cluster.pass(15s);
    REQUIRE(cluster['A'].metrics().total("purged_records_total") == 1);
    cluster.kill("C");
    cluster['C'].disk().restore(snapshot.disk);
  }
  void edit(const membership::LayoutEdit& change) {
    REQUIRE(cluster.propose('A', change).ok());
    cluster.pass(1s);
  }
  void check_values() {
    CHECK(cluster.read('A', "deleted", "all") == "nothing");
    CHECK(cluster.read('C', "late", "one") == "value");
    CHECK(cluster.read('A', lone, "all") == "value");
    CHECK(cluster['C'].metrics().total("purge_old_disk_kept") == 1);
    for (int i = 0; i < large_keys; ++i)
      CHECK(cluster.read('C', std::to_string(i), "one").size() == 4_KiB);
  }
  void leave_free(std::uint64_t bytes) {
    REQUIRE(cluster['C'].config().set_option("storage.min_free_bytes", "4MiB").ok());
    cluster['C'].disk().capacity = cluster['C'].disk().bytes() + bytes;
  }
  // Such a life has only the metrics of its store.
  bool is_erasing() {
    return cluster['C'].running() &&
           cluster['C'].not_ready().value_or("").find("it erases its data") != Bytes::npos;
  }
  bool is_set_aside() { return cluster['C'].disk().exists("before-purge-1/parley.db"); }

  const int large_keys;
  DirectedCluster cluster{"ABC", 3, [](SimProcess& node) { turn_purges(node.config(), true); }};
  const std::string lone = full_key(2, cluster.key_of("C"));
  Snapshot snapshot;
};

TEST_CASE("old disk: only the keyspace with one copy is kept") {
  BeforePurge test;
  const bool is_in_trash = GENERATE(false, true);
  CAPTURE(is_in_trash);
  const WallTime now = test.cluster['A'].wall();
  if (is_in_trash) test.edit([now](auto& layout) { return drop_keyspace(layout, "ks2", now); });
  test.cluster.start("C");
  REQUIRE(test.cluster.settles("ABC"));
  if (is_in_trash) test.edit([](auto& layout) { return undrop_keyspace(layout, "ks2", "ks2"); });
  test.check_values();
}

TEST_CASE("old disk: the same is kept (power cuts while it is set aside)") {
  BeforePurge test;
  SimProcess& node = test.cluster['C'];
  const auto is_staging = [&disk = node.disk()] {
    return disk.exists("parley.db.new") || disk.exists("parley.db.staged");
  };
  // Each start gets a little further with the new file than the last one.
  int cuts = 0;
  for (bool is_cut = true; is_cut; ++cuts) {
    is_cut = false;
    node.disk().add_fault([&, left = 2 * cuts](DiskCall call, const auto&) mutable {
      if (call != DiskCall::Read && is_staging() && left-- == 0) {
        is_cut = true;
        node.disk().power_cut();
      }
      return is_cut ? DiskVerdict::IoError : DiskVerdict::Proceed;
    });
    node.start();
    REQUIRE(test.cluster.comes_true([&] { return is_cut || node.ready(); }));
    node.disk().faults.clear();
    node.die(Death::PowerCut);
  }
  CHECK(cuts > 3);
  node.start();
  REQUIRE(test.cluster.settles("ABC"));
  test.check_values();
}

TEST_CASE("old disk: the same is kept (no room for a second copy)") {
  BeforePurge test(150);
  test.leave_free(4_MiB + 64_KiB);
  test.cluster.start("C");
  REQUIRE(test.cluster.settles("ABC"));
  CHECK_FALSE(test.is_set_aside());
  test.check_values();
}

TEST_CASE("old disk: nothing is erased unasked, and it is set aside once there is room") {
  BeforePurge test(150);
  SimProcess& node = test.cluster['C'];
  REQUIRE(node.config().purge.erase_old_disk.set(repair::PurgeOptions().erase_old_disk()).ok());
  test.leave_free(4_MiB + 64_KiB);
  node.start();
  test.cluster.pass(30s);
  CHECK(node.not_ready().value_or("").find("make room") != std::string::npos);
  CHECK(test.cluster.read('A', "deleted", "quorum") == "nothing");
  node.disk().capacity = SimDisk::kRoomy;
  REQUIRE(test.cluster.settles("ABC"));
  CHECK(test.is_set_aside());
  test.check_values();
}

TEST_CASE("old disk: the same is kept (the disk fills up while it is set aside)") {
  BeforePurge test;
  test.cluster['C'].disk().add_fault([](DiskCall call, const std::string& file) {
    const bool fails = call == DiskCall::Write && file == "parley.db.new";
    return fails ? DiskVerdict::NoSpace : DiskVerdict::Proceed;
  });
  test.cluster.start("C");
  REQUIRE(test.cluster.settles("ABC"));
  CHECK_FALSE(test.cluster['C'].disk().exists("parley.db.new"));
  test.check_values();
}

TEST_CASE("old disk: the same is kept (power cuts while it is erased in place)") {
  BeforePurge test(70);
  SimProcess& node = test.cluster['C'];
  test.leave_free(4_MiB);
  node.start();
  REQUIRE(test.cluster.comes_true([&] { return test.is_erasing(); }, 10s));
  int cuts = 0;
  for (; test.is_erasing(); ++cuts) {
    const std::uint64_t syncs = node.disk().syncs();
    REQUIRE(test.cluster.comes_true([&] { return node.disk().syncs() > syncs; }));
    node.die(Death::PowerCut);
    node.disk().capacity = SimDisk::kRoomy;  // a half-erased file is not worth setting aside
    node.start();
  }
  CHECK(cuts > 3);
  REQUIRE(test.cluster.settles("ABC"));
  CHECK_FALSE(test.is_set_aside());
  test.check_values();
}

TEST_CASE("old disk: nothing of it is served or spread (no room even to erase)") {
  BeforePurge test(70);
  SimProcess& node = test.cluster['C'];
  test.leave_free(4_MiB);
  node.start();
  REQUIRE(test.cluster.comes_true([&] { return test.is_erasing(); }, 10s));
  test.leave_free(GENERATE(0U, 100'000U));
  test.cluster.pass(30s);
  CHECK(test.is_erasing());
  CHECK(test.cluster.read('A', "deleted", "quorum") == "nothing");
  test.leave_free(5_MiB);
  REQUIRE(test.cluster.settles("ABC"));
  test.check_values();
}

TEST_CASE("old disk: the checkers excuse only the keyspaces that were kept") {
  const Excuses excuses;
  PurgeLedger ledger(excuses);
  ledger.may_have_old_disk = [] { return false; };
  ledger.on_state("B", {.kept_old_disk = {1}});  // after a salvage
  ledger.may_have_old_disk = [] { return true; };
  ledger.on_state("A", {.sets_aside = true});
  CHECK_FALSE(ledger.is_kept("key@2"));
  ledger.on_state("A", {.kept_old_disk = {1}, .sets_aside = true, .kept = {2}});
  ledger.on_state("A", {.kept_old_disk = {1}});  // as the next start finds it
  CHECK(ledger.is_kept("key@2"));
  CHECK_FALSE(ledger.is_kept("key"));
  ledger.on_state("A", {.kept_old_disk = {2}});
  CHECK(ledger.is_kept("key"));
}

TEST_CASE("purge ledger: a logged put may return only with a version from after the purge") {
  using namespace replication;
  const Excuses excuses;
  PurgeLedger ledger(excuses);
  repair::PurgeState state;
  state.numbers.horizon = {1000};
  const auto attempt = [](std::uint64_t epoch) {
    VersionSet set;
    set.write({}, {{{{}, epoch}, 1}, false, OpId{{1}}, "value"});
    return set;
  };
  const Sibling first = attempt(1).siblings().front();
  SerialRecord record;
  record.proposal.set.write(attempt(1).context(), {{serial_actor(), 1}, true, {}, {}});
  log_attempt(record.proposal.set, {write_id(first), first.dot}, {1});
  REQUIRE(ledger.resurrected("key", attempt(2), state).empty());
  ledger.erased("key", VersionSet(record), state);
  for (const std::uint64_t epoch : {1U, 2U, 3U, 3U})
    CHECK(ledger.resurrected("key", attempt(epoch), state).empty() == (epoch == 3));
  CHECK(excuses.uses("forgotten_op_id") == 2);
}

// The node's first disk is an old copy by then. What had one replica is on the other disk alone, so
// the checkers have to know that such a key was in use, although no node of theirs has stored it.
TEST_CASE("copies: one that has served in its node's place takes only unreplicated keys away") {
  RunOptions options = three_nodes();
  options.faults.emplace();
  while (Scene(options).history.replicas.at(2).max > 1) ++options.seed;
  Quiet quiet(options);
  Scene& scene = quiet.scene;
  SimProcess &node = *scene.nodes[2], &witness = *scene.nodes[0];
  REQUIRE(node.config().set_option("membership.takeover_timeout", "5s").ok());
  ClientHost host(scene, "eventual clients", "127.0.13.1");
  const std::string replicated = host.make_key("batch", 1);
  std::string lone = host.make_key("batch", 2);
  while (host.owners(lone).front() != &node) lone = host.make_key("batch", 2);
  const auto run = [&](SimProcess& process) {
    process.start();
    REQUIRE(scene.world.run_until([&] { return process.ready(); }, 120s));
    scene.world.run_for(5s);
  };

  node.die(Death::Kill);
  scene.copies = std::make_unique<Copies>(scene);
  SimProcess& copy = *scene.copies->add(node, 0).process;
  run(copy);
  quiet.put(lone, "value");
  quiet.put(replicated, "value");
  CHECK_FALSE(host.losses.has(lone));

  copy.die(Death::Kill);
  node.on_other_boot = nullptr;
  run(node);
  scene.lose(node.name());
  CHECK(quiet.get(node, replicated, "one") == "value");
  CHECK_FALSE(host.losses.has(replicated));
  CHECK(quiet.get(witness, lone, "all") == "nothing");
  CHECK(host.losses.has(lone));

  node.die(Death::Kill);
  run(copy);
  CHECK(quiet.get(witness, lone, "all") == "value");
}

}  // namespace
}  // namespace parley::sim
