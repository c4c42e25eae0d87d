// A member loses runs, blocks or its journal, which lay over older values of its keys.
#include "storage/sqlite/sqlite_schema.h"
#include "tests/sim/cases/directed_cluster.h"
#include "tests/sim/run/option_draw.h"

namespace parley::sim {
namespace {

void execute_on(const SimProcess& stopped, const std::string& sql) {
  open_database("/" + stopped.name())->exec(sql);
}

// C is down, and has lost the runs in which it had the tombstone of `deleted`, its erasure by a
// purge, and the second value of `changed`. Only C has the `lone` keys. All these are of one slot,
// and it has others.
struct LostRuns {
  enum class Loss : std::uint8_t { Runs, Tails, Blocks, RunsAndManifest, RunsAndKeyFiles };
  static constexpr int kOthers = 12;

  explicit LostRuns(bool purges, Loss loss = Loss::RunsAndKeyFiles)
      : cluster("ABC", 3, [purges](SimProcess& one) {
          turn_purges(one.config(), purges);
          REQUIRE(one.config().storage.memory_bytes.set(0).ok());
          one.run_sizes.merged_runs = 20;
        }) {
    REQUIRE(cluster
                .propose('A',
                         [](auto& layout) {
                           return create_keyspace(layout, "ks2", Random(1).id<KeyspaceId>(), {1});
                         })
                .ok());
    cluster.pass(1s);
    for (const auto& key : {deleted, changed, lone, lone_deleted, lone_changed})
      REQUIRE(cluster.write('C', key, "all"));
    cluster.pass(1s);
    const DiskImage first = node.disk().durable_image();
    for (const auto& key : {changed, lone_changed}) {
      const auto context = cluster.door('A').read(key, "all").context;
      cluster.door('A').write({key, "second", context}, "all", cluster.door('A').mint_op());
    }
    REQUIRE(cluster.write('A', lone_deleted, "all", std::nullopt));
    delete_key(deleted);
    REQUIRE(node.metrics().total("purged_records_total") == (purges ? 2 : 0));
    const DiskImage second = node.disk().durable_image();
    REQUIRE(cluster.write('A', later, "all"));
    for (int i = 0; i < kOthers; ++i) REQUIRE(cluster.write('A', std::to_string(i), "all"));
    cluster.pass(1s);
    cluster.stop('C');
    DiskImage image = node.disk().durable_image();
    int lost = 0;
    for (const auto& [name, bytes] : second) {
      if (!name.starts_with("runs/") || first.contains(name) || !image.contains(name)) continue;
      if (!name.ends_with(".db") && loss != Loss::RunsAndKeyFiles) continue;
      ++lost;
      if (loss == Loss::Blocks) {
        image.at(name).at(std::min(bytes.find("deleted"), bytes.find("changed"))) ^= 1;
      } else if (loss == Loss::Tails) {
        image.at(name).resize(6000);
      } else {
        image.erase(name);
      }
    }
    REQUIRE(lost > 1);
    node.disk().restore(image);
    if (loss == Loss::RunsAndManifest) execute_on(node, "UPDATE manifest SET digest=0");
  }
  std::string beside_lone(const std::string& stem) const {
    const Slot slot = slot_of(kWholeKeys.token_of(lone_key));
    for (int i = 0;; ++i) {
      std::string key = stem + std::to_string(i);
      if (slot_of(kWholeKeys.token_of(key)) == slot) return key;
    }
  }
  void delete_key(const std::string& key) {
    REQUIRE(cluster.write('A', key, "all", std::nullopt));
    cluster.pass(15s);
  }
  void check_values() {
    CHECK(cluster.read('C', changed, "one") == "second");
    CHECK(cluster.read('A', deleted, "all") == "nothing");
    for (const auto& key : {lone, later}) CHECK(cluster.read('C', key, "one") == "value");
  }

  DirectedCluster cluster;
  SimProcess& node = cluster['C'];
  const std::string lone_key = cluster.key_of("C"), lone = full_key(2, lone_key);
  const std::string deleted = beside_lone("deleted"), changed = beside_lone("changed"),
                    later = beside_lone("later");
  const std::string lone_deleted = full_key(2, beside_lone("deleted-lone")),
                    lone_changed = full_key(2, beside_lone("changed-lone"));
};

TEST_CASE("lost run: only its keys are fetched and none comes back") {
  const bool purges = GENERATE(false, true);
  CAPTURE(purges);
  LostRuns test(purges);
  test.cluster.stop('B');
  test.node.start();
  test.cluster.pass(5s);
  CHECK(test.cluster.read('A', test.changed, "quorum") == kRefused);
  test.node.die(Death::PowerCut);
  test.cluster.start("B");
  REQUIRE(test.cluster.settles("AB"));
  test.node.start();
  REQUIRE(test.cluster.settles("ABC"));
  test.check_values();
  CHECK(test.node.metrics().total("anti_entropy_keys_total") <= 4);  // two keys, from two peers
  CHECK(test.node.disk().list_folder("before-purge-1/runs").size() == (purges ? 1 : 0));
}

TEST_CASE("lost run: a copy of the salvaged disk is old as a whole (after the next purge)") {
  LostRuns test(true);
  test.node.start();
  const Snapshot salvaged = test.node.snapshot();
  REQUIRE(test.cluster.settles("ABC"));
  test.delete_key("0");
  REQUIRE(test.cluster['A'].metrics().total("purged_records_total") == 2);
  test.cluster.kill("C");
  test.node.disk().restore(salvaged.disk);
  test.node.start();
  REQUIRE(test.cluster.settles("ABC"));
  test.check_values();
  CHECK(test.cluster.read('A', "0", "all") == "nothing");
}

TEST_CASE("lost run: no older value returns (one replica or a damaged co-owner)") {
  using enum LostRuns::Loss;
  const auto loss = GENERATE(Runs, Tails, Blocks, RunsAndManifest);
  const bool is_b_damaged = GENERATE(false, true);
  CAPTURE(loss, is_b_damaged);
  LostRuns test(true, loss);
  if (loss == Blocks) {
    test.node.start();
    REQUIRE(test.cluster.settles("ABC"));
    test.cluster.read('A', test.changed, "all");  // C meets the damage
    test.cluster.kill("C");
  }
  if (is_b_damaged) {
    test.cluster.stop('B');
    DiskImage image = test.cluster['B'].disk().durable_image();
    std::erase_if(image, [](const auto& file) { return file.first.starts_with("runs/"); });
    test.cluster['B'].disk().restore(image);
    test.cluster.start("B");
  }
  test.node.start();
  REQUIRE(test.cluster.settles("ABC"));
  CHECK(test.node.disk().exists("damaged/superseded-1"));
  if (loss != RunsAndManifest) CHECK(test.node.metrics().total("purge_old_disk_kept") == 0);
  test.check_values();
  for (const auto& key : {test.lone_deleted, test.lone_changed})
    CHECK(test.cluster.read('C', key, "one") == "nothing");
}

TEST_CASE("lost journal: a purged key does not return (one replica)") {
  const bool is_value_in_run = GENERATE(false, true);
  CAPTURE(is_value_in_run);
  DirectedCluster cluster("A", 1, [is_value_in_run](SimProcess& one) {
    turn_purges(one.config(), true);
    REQUIRE(one.config().storage.memory_bytes.set(is_value_in_run ? 0 : 64_MiB).ok());
  });
  SimProcess& node = cluster['A'];
  for (const char* key : {"deleted", "sound"}) REQUIRE(cluster.write('A', key, "all"));
  cluster.pass(1s);
  cluster.stop('A');
  const auto commits = storage::open_reading("/" + node.name() + "/parley.db", SimVfs::kName)
                           .number("SELECT max(number) FROM journal");
  REQUIRE(node.config().storage.memory_bytes.set(64_MiB).ok());
  node.start();
  REQUIRE(cluster.settles("A"));
  REQUIRE(cluster.write('A', "deleted", "all", std::nullopt));
  cluster.pass(15s);
  REQUIRE(node.metrics().total("purged_records_total") == 1);
  cluster.kill("A");
  execute_on(node, "UPDATE journal SET entries=x'00' WHERE number>" + std::to_string(commits));
  node.start();
  REQUIRE(cluster.settles("A"));
  REQUIRE(node.disk().exists("parley.db.damaged-1"));
  CHECK(cluster.read('A', "deleted", "all") == "nothing");
  CHECK(cluster.read('A', "sound", "all") == "value");
}

TEST_CASE("lost run: without room the node waits or erases only the uncovered keys") {
  LostRuns test(true);
  SimProcess& node = test.node;
  const bool may_erase = GENERATE(false, true);
  CAPTURE(may_erase);
  REQUIRE(node.config().purge.erase_old_disk.set(may_erase).ok());
  node.start();  // the salvage still has room
  node.disk().capacity = SimDisk::kRoomy / 2;
  node.disk().add_fault([](DiskCall call, const std::string& file) {
    const bool fails = call == DiskCall::Write && file.starts_with("parley.db.staged");
    return fails ? DiskVerdict::NoSpace : DiskVerdict::Proceed;
  });
  test.cluster.pass(20s);
  REQUIRE(node.running());
  if (!may_erase) {
    REQUIRE(node.not_ready().value_or("").find("make room") != std::string::npos);
    CHECK(test.cluster.read('A', test.deleted, "quorum") == "nothing");
  }
  node.disk().faults.clear();
  node.disk().capacity = SimDisk::kRoomy;
  REQUIRE(test.cluster.settles("ABC"));
  test.check_values();
  CHECK(node.disk().exists("before-purge-1") == !may_erase);
  CHECK(node.metrics().total("anti_entropy_keys_total") <= 4);
}

}  // namespace
}  // namespace parley::sim
