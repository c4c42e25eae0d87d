// What nodes do with their disks: erasing, sweeping, hints, purges and damage.
#include "membership/layout/keyspace_edits.h"
#include "membership/layout/ring_edits.h"
#include "membership/placement.h"
#include "repair/anti_entropy/slot_index.h"
#include "replication/expiry/sweeper.h"
#include "replication/version/mint.h"
#include "tests/unit/membership/test_layouts.h"
#include "tests/unit/repair/disk_cluster.h"

namespace parley::repair {
namespace {

using namespace disk_test;

TEST_CASE("eraser: erases all of a keyspace that is gone, and nothing else", "[keyspace]") {
  DiskCluster c;
  c.use_the_table(0);
  c.edit([](Layout& layout) { layout.next_keyspace_number = 2'000'000'000; });
  const KeyspaceNumber trash = c.create(1), gone = c.create(1), unheard = gone + 1;
  c.set_down({1, 2, 3, 4});
  for (const KeyspaceNumber number : {1U, trash, gone, unheard}) {
    c.fill(0, c.keys_of(0, number, 300));
    for (const std::size_t target : {1U, 2U})
      c.hint(0, target, c.keys_of(target, number, 100), target == 1);
  }
  c.rot(0, [](const auto& key, ByteView) { return key.token % 7 == 0; });
  c.drop(trash, false);
  c.base.ring_saved = false;
  c.drop(gone, true);
  c.world.run_for(3s);
  REQUIRE(c.rows(0, gone) == 300);
  c.base.ring_saved = true;
  c.tell();
  SECTION("on a full disk") { c.leave_only_reserve(0); }
  SECTION("once a disk without any room has some") {
    c.fill_disk(0);
    c.world.run_for(3s);
    REQUIRE(c.rows(0, gone) == 300);
    c.leave_only_reserve(0);
  }
  SECTION("across a restart") {
    REQUIRE(c.world.run_until([&] { return c.hints_at(0) < 800; }, 3s));
    c.restart(0);
  }
  SECTION("also what is written late") {
    c.world.run_for(3s);
    c.fill(0, c.keys_of(0, gone, 1));
    c.hint(0, 3, c.keys_of(3, gone, 1), true);
  }
  c.world.run_for(3s);
  CHECK(c.rows(0, gone) == 0);
  for (const KeyspaceNumber number : {1U, trash, unheard}) {
    CHECK(c.rows(0, number) == 300);
    CHECK(c.repairs[0]->slot_index()->changes(number) > 0);
  }
  CHECK(c.hints_at(0) == 600);
  CHECK(c.repairs[0]->slot_index()->group_changes(gone).empty());
  CHECK(c.nodes[0].store->get().inventory().with_records == std::set{1U, trash, unheard});
  CHECK(c.nodes[0].metrics->render().find("parley_keyspaces_erasing 0\n") != std::string::npos);
}

TEST_CASE("sweeper: covers every keyspace (the trash, and one that is heard of late)",
          "[keyspace]") {
  DiskCluster c;
  const KeyspaceNumber live = c.create(1), trash = c.create(1), late = trash + 1;
  c.drop(trash, false);
  const Bytes set = set_until({c.wall().millis + 1000});
  for (const KeyspaceNumber number : {live, trash, late}) c.fill(0, c.keys_of(0, number, 20), set);
  if (GENERATE(false, true)) c.restart(0);
  c.world.run_for(90s);
  c.create(1);
  for (const KeyspaceNumber number : {live, trash, late}) {
    CHECK(c.rows(0, number) == 20);
    CHECK(c.rows(0, number, set.size()) == 0);
  }
  if (GENERATE(false, true)) c.restart(0);
  c.purge();
  for (const KeyspaceNumber number : {live, trash, late}) CHECK(c.rows(0, number) == 0);
}

TEST_CASE("sweeper: comes back to what a full disk has kept it from dropping in a run",
          "[keyspace]") {
  DiskCluster c;
  REQUIRE(c.nodes[0].store->options().memory_bytes.set(0).ok());
  c.restart(0);
  const Bytes set = set_until({c.wall().millis + 1000});
  c.fill(0, c.keys_of(0, 1, 20), set);
  c.forbid_comparisons();
  c.world.run_for(5s);
  REQUIRE(c.nodes[0].store->metrics().render().find("store_unfolded_bytes 0\n") != Bytes::npos);
  c.fill_disk(0);
  c.world.run_for(90s);
  REQUIRE(c.rows(0, 1, set.size()) == 20);
  c.nodes[0].free_bytes = 1024_MiB;
  c.world.run_for(5s);
  CHECK(c.rows(0, 1, set.size()) == 0);
}

TEST_CASE("sweeper: forgets a keyspace that is gone", "[keyspace]") {
  DiskCluster c;
  const KeyspaceNumber gone = c.create(1);
  replication::Sweeper& sweeper = c.nodes[0].replication->sweeper();
  const WallTime early{c.wall().millis + 1'000'000}, late{early.millis + 5000};
  c.fill(0, c.keys_of(0, gone, 1), set_until(early));
  c.fill(0, c.keys_of(0, 1, 1), set_until(late));
  REQUIRE(sweeper.oldest_tombstone() == early);
  c.drop(gone, true);
  c.world.run_for(3s);
  CHECK(sweeper.oldest_tombstone() == late);
}

TEST_CASE("purge: it waits for a layout that all have, and in which all is settled", "[keyspace]") {
  DiskCluster c;
  const KeyspaceNumber number = c.create(1);
  c.fill(0, c.keys_of(0, number, 1), set_until({2000}));
  const Layout settled = *c.base.layout;
  std::string expected, holdup;
  SECTION("a member has missed a change") {
    c.edit([](Layout& layout) { layout.members[3].missed.lost.add(1, 2); });
    expected = "127.0.0.4: it catches up on a change that it has missed";
  }
  SECTION("a factor changes") {
    c.edit([](Layout& layout) { REQUIRE(alter_keyspace(layout, "default", {4}).ok()); });
    expected = "127.0.0.1: it changes the replication factor of the keyspace 'default'";
  }
  SECTION("a member lacks a keyspace with a new factor") {
    c.deaf = {2};
    c.create(4);
    expected = "127.0.0.3: it knows another ring";
  }
  c.purges[0]->survey(c.nodes[0].view, 1s, [&](const PurgeSurvey& survey) {
    if (survey.holdup) holdup = survey.holdup->address + ": " + survey.holdup->reason;
  });
  c.purge();
  CHECK(holdup == expected);
  CHECK(c.rows(0, number) == 1);
  c.deaf.clear();
  c.edit([&](Layout& layout) {
    layout.members = settled.members;
    layout.keyspaces = settled.keyspaces;
  });
  c.purge();
  CHECK(c.rows(0, number) == 0);
}

TEST_CASE("purge: it waits for an owner that has not heard of a keyspace", "[keyspace]") {
  DiskCluster c;
  c.deaf = {2};
  const KeyspaceNumber number = c.create(3);
  const auto keys = c.keys_of(2, number, 1);
  const auto owners = c.owners(keys[0].key);
  for (const std::size_t i : owners) c.fill(i, keys, i == 2 ? set_until() : set_until({2000}));
  c.purge();
  CHECK(c.rows(owners[1], number) == 1);
  c.deaf.clear();
  c.tell();
  c.purge();
  for (const std::size_t i : owners) CHECK(c.rows(i, number) == 0);
}

TEST_CASE("hints: those of many keyspaces go in one pass of large batches", "[keyspace]") {
  DiskCluster c;
  REQUIRE(c.repair_options.batch_bytes.set(32 * set_until().size()).ok());
  REQUIRE(c.repair_options.hint_retry.set(600s).ok());
  c.set_down({1});
  for (int i = 0; i < 8; ++i) c.hint(0, 1, c.keys_of(1, c.create(1), 200), false);
  c.set_down({});
  c.world.run_for(5s);
  CHECK(c.hints_at(0) == 0);
  CHECK(c.nodes[0].rpc->calls[Verb::DeliverHints] <= 1600 / 32 * 3 / 2);
  for (KeyspaceNumber number = 2; number < 10; ++number) CHECK(c.rows(1, number) == 200);
}

TEST_CASE("read repair: one batch for each keyspace (they come mixed)", "[keyspace]") {
  DiskCluster c;
  c.forbid_comparisons();
  const KeyspaceNumber other = c.create(3);
  for (const RecordKey& key : c.keys_of(1, 1, 20)) {
    for (const KeyspaceNumber number : {1U, other})
      c.repairs[0]->replicas_stale({number, key.token, key.key}, set_until(), {c.id(1)});
  }
  c.world.run_for(1s);
  CHECK(c.nodes[0].rpc->calls[Verb::SyncStore] == 2);
  CHECK(c.rows(1, 1) + c.rows(1, other) == 40);
}

TEST_CASE("hints: a leaver gives only copies to another owner (their target is down)",
          "[keyspace]") {
  DiskCluster c;
  c.forbid_comparisons();
  c.use_the_table(0);
  const KeyspaceNumber other = c.create(3);
  c.set_down({1, 2, 3, 4});
  const auto keys = c.keys_of(1, 1, 30);
  c.hint(0, 1, keys, true);
  c.hint(0, 1, c.keys_of(1, other, 5), false);
  c.hand_over_leave(0);
  c.world.run_for(3s);
  REQUIRE(c.hints_at(0) == 35);
  SECTION("one that is up will do") {
    c.set_down({1, 2});
    c.world.run_for(3s);
    CHECK(c.hints_at(0) == 5);
    for (const RecordKey& key : keys)
      CHECK(std::max(c.record(3, key.key).value, c.record(4, key.key).value) == set_until());
  }
  SECTION("those that have rotted hold it up no more") {
    c.rot(0, [](const auto& key, ByteView value) {
      return storage::is_hint_keyspace(key.keyspace) &&
             storage::hint_share_of(value, value.size(), {}).sole;
    });
    c.world.run_for(3s);
    CHECK(c.hints_at(0) == 0);
  }
}

TEST_CASE("hints: in a hand-over an earlier and a later owner must have them", "[keyspace]") {
  DiskCluster c;
  c.forbid_comparisons();
  const auto keys = c.keys_of(0, c.create(1), 1);
  const std::size_t gainer = c.owners(keys[0].key)[1], holder = c.owners(keys[0].key)[2];
  const std::size_t target = GENERATE(false, true) ? gainer : 0, second = gainer - target;
  SECTION("the second one refuses") { c.refuse(second, Verb::DeliverHints, ErrorCode::NotReady); }
  SECTION("their holder has not heard of it") { c.deaf = {holder}; }
  c.hand_over_leave(0);
  c.hint(holder, target, keys, true);
  c.world.run_for(3s);
  CHECK(c.hints_at(holder) == 1);
  c.delay(second, Verb::DeliverHints, 0s);
  c.deaf.clear();
  c.tell();
  c.world.run_for(3s);
  CHECK(c.hints_at(holder) == 0);
  CHECK(c.rows(0, keys[0].keyspace) + c.rows(gainer, keys[0].keyspace) == 2);
}

TEST_CASE("replica: who waits for merges finds an earlier mint committed", "[keyspace]") {
  DiskCluster c;
  const auto keys = c.keys_of(0, c.create(1), 1);
  c.fill(0, keys);
  c.use_the_table(0);
  const auto changes = [&] { return c.repairs[0]->slot_index()->changes(keys[0].keyspace); };
  const std::uint64_t before = changes();
  const auto durability = GENERATE(storage::Durability::Fsync, storage::Durability::Memory);
  replication::Replica& replica = c.nodes[0].replication->replica();
  replica.mint(
      {keys[0], "v", {}, c.ids.id<OpId>(), durability}, [](const auto&) {}, [](const Status&) {});
  std::vector<std::uint64_t> seen;
  for (int i = 0; i < 2; ++i) replica.after_merges([&] { seen.push_back(changes()); });
  c.world.run_for(1s);
  CHECK(seen == std::vector{before + 1, before + 1});
}

TEST_CASE("damage: it is known until it is mended, without any comparison", "[keyspace]") {
  DiskCluster c;
  c.use_the_table(0);
  c.forbid_comparisons();
  const KeyspaceNumber number = c.create(5);
  const auto keys = c.keys_of(0, number, 300);
  for (std::size_t i = 0; i < c.nodes.size(); ++i) c.fill(i, keys);
  c.set_down({1, 2, 3});
  c.rot(0);
  CHECK_FALSE(c.repairs[0]->has_damage());
  SECTION("a listing has met it") { c.rows(0, number); }
  SECTION("reads have met it") {
    for (const RecordKey& key : keys) c.nodes[0].store->get().get(key, [](const auto&) {});
    c.world.run_for(0ms);
  }
  SECTION("it was marked before the start") {
    c.rows(0, number);
    c.world.run_for(200ms);
    c.restart(0);
    c.forbid_comparisons();
  }
  const auto is_whole = [&] { return !c.repairs[0]->has_damage(); };
  CHECK_FALSE(c.world.run_until(is_whole, 1s));
  c.set_down({});
  CHECK(c.world.run_until(is_whole, 20s));
  CHECK(c.rows(0, number, 1) == 300);
}

TEST_CASE("damage: it ends with its keyspace", "[keyspace]") {
  DiskCluster c;
  const KeyspaceNumber number = c.create(3);
  c.set_down({1, 2, 3, 4});
  c.repairs[0]->record_damaged(c.keys_of(0, number, 1)[0]);
  c.drop(number, true);
  CHECK_FALSE(c.repairs[0]->has_damage());
  c.world.run_for(1s);
  CHECK(c.nodes[0].metrics->render().find("damaged_records_waiting 0\n") != std::string::npos);
}

TEST_CASE("damage: it counts while the node owns it, until it is written off", "[keyspace]") {
  DiskCluster c;
  c.use_the_table(0);
  c.forbid_comparisons();
  const KeyspaceNumber number = c.create(1);
  c.fill(0, c.keys_of(0, number, 3));
  c.fill(0, c.keys_of(1, number, 3));
  c.rot(0);
  c.rows(0, number);
  CHECK(c.repairs[0]->has_damage());
  c.world.run_for(2s);
  CHECK(c.rows(0, number) == 6);
  CHECK_FALSE(c.repairs[0]->has_damage());
  c.edit([](Layout& layout) { layout.keyspaces.back().replication_factor = 5; });
  CHECK(c.repairs[0]->has_damage());
  c.world.run_for(2s);
  CHECK_FALSE(c.repairs[0]->has_damage());
}

}  // namespace
}  // namespace parley::repair
