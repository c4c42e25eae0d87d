// Sorted partitions on whole nodes, in situations that seeds seldom meet.
#include "storage/sqlite/sqlite_schema.h"
#include "tests/sim/cases/directed_cluster.h"
#include "tests/sim/history/range_pages.h"
#include "tests/sim/run/option_draw.h"
#include "tests/sim/world/sim_rot.h"

namespace parley::sim {
namespace {

using runtime::Verb;

// Three nodes that compare their copies only for a reason, and the partition `ann` with rows that
// are named by numbers.
struct OnePartition {
  using Configure = std::function<void(SimProcess&)>;
  explicit OnePartition(
      std::uint32_t factor = 3, const Configure& configure = [](SimProcess&) {})
      : cluster("ABC", 3, [&configure](SimProcess& node) {
          REQUIRE(node.config().repair.sync_interval.set(3600s).ok());
          REQUIRE(node.config().repair.list_keys.set(16).ok());
          node.run_sizes.block_entries = 1;
          configure(node);
        }) {
    const auto create = [factor](auto& layout) {
      return create_keyspace(layout, "ks2", Random(1).id<KeyspaceId>(),
                             {.factor = factor, .separator = kSeparator});
    };
    REQUIRE(cluster.propose('A', create).ok());
    cluster.pass(2s);
  }

  static Bytes row(int number) { return "ann:" + std::to_string(number); }
  void put(int first, int last, const std::string& level = "all", const Bytes& value = "value") {
    for (int i = first; i <= last; ++i)
      REQUIRE(cluster.write('A', full_key(2, row(i)), level, value));
  }
  void remove(int first, int last, const std::string& level) {
    client::WriteOptions options;
    options.keyspace = "ks2";
    options.level = level;
    const auto result =
        cluster.door('A').delete_range({"ann:", row(first), row(last + 1)}, options);
    REQUIRE(result.deleted == static_cast<std::uint64_t>(last - first + 1));
  }
  void hide_writes_from(char name) {
    cluster.is_lost = [name](const auto& request) {
      return request.to == name &&
             (request.verb == Verb::StoreCopy || request.verb == Verb::DeliverHints);
    };
  }
  // The numbers of all rows, read one to a page, up to the first failure.
  std::string rows(char at, const std::string& level, bool is_reverse = false) {
    client::Range range{.prefix = "ann:", .reverse = is_reverse, .limit = 1};
    std::string text;
    do {
      const client::RangePage page = cluster.door(at).range(range, {level, "ks2", {}});
      if (page.error) return text + kRefused;
      REQUIRE_FALSE(judge_page(range, page));
      for (const auto& one : page.rows) text += one.key.substr(4) + " ";
      range.after = page.next;
    } while (!range.after.empty());
    return text + "end";
  }
  double confirmations(char at) {
    return cluster[at].metrics().total("range_confirmations_total").value();
  }
  // The node has been killed, and has the value in its journal.
  static void rot(SimProcess& node, const Bytes& value) {
    storage::open_reading("/" + node.name() + "/parley.db", SimVfs::kName)
        .exec("PRAGMA wal_checkpoint(TRUNCATE)");
    while (node.disk().damage("parley.db", value)) {
    }
  }

  DirectedCluster cluster;
};

void keep_rows_in_memory(SimProcess& /*node*/) {}
void keep_rows_in_runs(SimProcess& node) {
  REQUIRE(node.config().storage.memory_bytes.set(0).ok());
}

TEST_CASE("partition: a range crosses a run of tombstones without reading them singly") {
  OnePartition test;
  test.put(10, 50);
  test.remove(11, 49, "all");
  CHECK(test.rows('B', "quorum") == "10 50 end");
  CHECK(test.rows('B', "quorum", true) == "50 10 end");
  CHECK(test.cluster['B'].metrics().total("range_row_reads_total") == 0);
}

TEST_CASE("partition: a range that only counts ends at its limit too") {
  OnePartition test;
  test.put(10, 12);
  const client::Range range{.prefix = "ann:", .limit = 2, .wants = client::ScanWants::Count};
  const client::RangePage page = test.cluster.door('A').range(range, {"quorum", "ks2", {}});
  CHECK(page.count == 2);
  CHECK(page.next == "ann:11");
}

TEST_CASE("partition: a range with equal bounds is refused at a level that cannot be met") {
  OnePartition test(5);
  const client::Range range{"ann:", "ann:1", "ann:1"};
  CHECK(test.cluster.door('A').range(range, {"4", "ks2", {}}).error);
  CHECK_FALSE(test.cluster.door('A').range(range, {"3", "ks2", {}}).error);
}

TEST_CASE("partition: a range is right at a replica that has missed rows and tombstones") {
  const bool is_reverse = GENERATE(false, true);
  OnePartition test;
  test.put(20, 30);
  test.hide_writes_from('C');
  test.put(10, 12, "quorum");
  test.put(40, 42, "quorum");
  test.remove(21, 29, "quorum");
  REQUIRE(test.rows('C', "one").starts_with("20 21 "));
  CHECK(test.rows('C', "quorum", is_reverse) ==
        (is_reverse ? "42 41 40 30 20 12 11 10 end" : "10 11 12 20 30 40 41 42 end"));
}

TEST_CASE("partition: equal replicas confirm each page by its sum") {
  OnePartition test(3, GENERATE(&keep_rows_in_memory, &keep_rows_in_runs));
  test.put(10, 19);
  const bool is_reverse = GENERATE(false, true);
  CHECK(test.rows('A', "all", is_reverse).size() == 33);
  CHECK(test.confirmations('A') == 2 * 10);
  // Both bounds are keys of rows, and only the lower one counts.
  const client::Range range{
      .prefix = "ann:", .from = "ann:12", .to = "ann:18", .reverse = is_reverse};
  CHECK(test.cluster.door('B').range(range, {"quorum", "ks2", {}}).rows.size() == 6);
  CHECK(test.confirmations('B') == 1);
}

TEST_CASE("partition: no sum confirms a page that lacks a row (the coordinator has missed it)") {
  OnePartition test(3, GENERATE(&keep_rows_in_memory, &keep_rows_in_runs));
  const bool has_others = GENERATE(false, true), is_reverse = GENERATE(false, true);
  if (has_others) test.put(20, 20);
  test.hide_writes_from('C');
  test.put(10, 10, "quorum");
  test.put(30, 30, "quorum");
  test.cluster.pass(1s);
  const std::string between = has_others ? " 20 " : " ";
  CHECK(test.rows('C', "quorum", is_reverse) ==
        (is_reverse ? "30" + between + "10 end" : "10" + between + "30 end"));
}

TEST_CASE("partition: no sum hides a damaged row (the coordinator has missed it)") {
  OnePartition test;
  test.put(10, 10);
  test.hide_writes_from('C');
  test.put(11, 11, "quorum", "doomed");
  test.cluster.kill("AB");
  OnePartition::rot(test.cluster['B'], "doomed");
  // Without a memtable, the first start flushes the damage mark, and the second finds it in a run.
  GENERATE(&keep_rows_in_memory, &keep_rows_in_runs)(test.cluster['B']);
  for (int start = 0; start < 2; ++start) {
    if (start > 0) test.cluster.kill("B");
    test.cluster.start("B");
    test.cluster.pass(15s);
    CHECK(test.rows('C', "quorum") == "10 refused");
  }
}

TEST_CASE("partition: a page does not wait for its coordinator's slow disk") {
  Duration delay = 1ms;
  OnePartition test(3, [&delay](SimProcess& node) {
    if (node.address() == DirectedCluster::address('A'))
      node.disk_delay = [&delay] { return delay; };
  });
  test.put(10, 10);
  CHECK(test.rows('A', "quorum") == "10 end");
  delay = 1s;
  const Instant begun = test.cluster.world().now();
  CHECK(test.rows('A', "quorum") == "10 end");
  CHECK(test.cluster.world().now() - begun <
        2 * test.cluster['A'].config().replication.read_hedge());
}

TEST_CASE("partition: no cursor passes a row whose only copy has rotted") {
  OnePartition test(1);
  test.put(10, 10);
  test.put(11, 11, "all", "doomed");
  test.put(12, 12);
  const auto seen = test.cluster.door('A').inspect("ann:11@2");
  REQUIRE(seen.ok());
  SimProcess& owner = test.cluster[DirectedCluster::name_at(seen->replicas.front().address)];
  owner.die(Death::Kill);
  OnePartition::rot(owner, "doomed");
  owner.start();
  REQUIRE(test.cluster.settles("ABC"));
  CHECK(test.rows('A', "quorum") == "10 refused");
  CHECK(test.rows('A', "quorum", true) == "12 refused");
}

TEST_CASE("partition: a row whose key has rotted in the journal is not missed by a quorum") {
  const char bits = GENERATE('\1', '\6');  // into its neighbour's key, and into that of no row
  OnePartition test;
  test.put(10, 10);
  test.hide_writes_from('C');
  test.put(11, 11, "quorum");
  test.cluster.kill("B");
  REQUIRE(
      rot_key_in_journal(test.cluster['B'].disk(), "/" + test.cluster['B'].name(), "ann:11", bits));
  // Only A has the row now. It keeps that to itself, but helps to mend damaged records.
  test.cluster.is_lost = [](const auto& request) {
    return request.verb == Verb::SyncCompare || request.verb == Verb::DeliverHints ||
           (request.verb == Verb::ListRows && request.to == 'A');
  };
  test.cluster.start("B");
  test.cluster.pass(5s);
  CHECK(test.rows('C', "quorum") == kRefused);
  test.cluster.heal();
  REQUIRE(test.cluster.settles("ABC"));
  CHECK(test.rows('B', "one") == "10 11 end");
}

TEST_CASE("partition: a purge finds the one row of many whose tombstone a replica has missed") {
  OnePartition test;
  for (const char name : {'A', 'B', 'C'}) {
    test.cluster.stop(name);
    turn_purges(test.cluster[name].config(), true);
    REQUIRE(test.cluster[name].config().storage.memory_bytes.set(2_KiB).ok());
    REQUIRE(test.cluster[name].config().set_option("replication.max_hint_age", "1s").ok());
    test.cluster[name].start();
  }
  REQUIRE(test.cluster.settles("ABC"));
  test.put(10, 70);
  test.cluster.pass(10s);
  test.hide_writes_from('C');
  test.remove(30, 30, "quorum");
  REQUIRE(test.cluster.read('C', "ann:30@2", "one") == "value");
  const auto has_purged = [&] {
    return test.cluster['A'].metrics().total("purged_records_total") == 1;
  };
  for (int left = 120; left > 0 && !has_purged(); --left) test.cluster.pass(1s);
  REQUIRE(has_purged());
  test.cluster.pass(2s);
  test.cluster.heal();
  CHECK(test.cluster.read('A', "ann:30@2", "all") == "nothing");
}

}  // namespace
}  // namespace parley::sim
