#include "repair/hints/hint_delivery.h"
#include "repair/portions.h"

#include "tests/catch.h"
#include "tests/unit/repair/repair_cluster.h"

namespace parley::repair::test {
namespace {

TEST_CASE("hints: delivered when the target is up, then gone", "[repair][hint]") {
  Cluster cluster(5);
  cluster.set_up(1, false);
  std::map<Bytes, Bytes> expected;
  std::size_t kept = 0;
  for (std::size_t i = 0; kept < 10'000; ++i) {
    const auto owners = cluster.owners_of(key_name(i));
    if (std::find(owners.begin(), owners.end(), std::size_t{1}) == owners.end()) continue;
    cluster.nodes[0].hints->keep(cluster.nodes[1].id, key_name(i), "h");
    expected[key_name(i)] = "h";
    ++kept;
  }
  cluster.start(0);
  cluster.start(1);
  cluster.world.run_for(5s);
  REQUIRE(cluster.nodes[0].hints->size() == 10'000);
  REQUIRE(cluster.board.calls[runtime::Verb::DeliverHints] == 0);
  cluster.set_up(1, true);
  REQUIRE(cluster.soon([&] { return cluster.nodes[0].hints->size() == 0; }, 5s));
  for (const auto& [key, set] : expected) REQUIRE(cluster.nodes[1].store->value(key) == set);
  REQUIRE(cluster.nodes[1].replica->merges >= 10'000);
  REQUIRE(has_metric(*cluster.nodes[0].metrics, "parley_hints_delivered_total 10000"));
}

TEST_CASE("hints: they go in small batches at a bounded rate (clients saturate the node)",
          "[repair][hint]") {
  constexpr std::size_t kEach = 5000, kLeast = 500, kSeconds = 4;
  Cluster cluster(3);
  REQUIRE(cluster.options.min_hint_rate.set(kLeast).ok());
  cluster.set_clients(Cluster::Clients::Saturating);
  auto& hints = *cluster.nodes[0].hints;
  cluster.start();
  cluster.world.run_for(1500ms);
  for (std::size_t i = 0; i < kEach; ++i) {
    for (const std::size_t target : {1U, 2U})
      hints.keep(cluster.nodes[target].id, key_name(i), "h");
  }
  cluster.world.run_for(std::chrono::seconds(kSeconds));
  const std::size_t delivered = 2 * kEach - hints.size();
  CHECK(delivered >= kLeast * (kSeconds - 1));  // it looks for new hints each second
  CHECK(delivered <= kLeast * kSeconds + 2 * kMinPortion);
  CHECK(delivered <= kMinPortion * cluster.board.calls[runtime::Verb::DeliverHints]);
  // Neither target waits for the other.
  for (const std::size_t target : {1U, 2U}) {
    CHECK(kEach - hints.totals().at(cluster.nodes[target].id).hints >= delivered / 3);
  }

  SECTION("but not those of a target that waits for the only copy of a write") {
    for (std::size_t i = 0; i < kEach; ++i) {
      hints.keep(cluster.nodes[1].id, key_name(kEach + i), "h", false, true);
    }
    CHECK(cluster.soon([&] { return hints.size() <= kEach; }, 2s));
  }

  cluster.set_clients(Cluster::Clients::None);
  CHECK(cluster.soon([&] { return hints.size() == 0; }, 1s));
}

TEST_CASE("hints: one that changed under way stays, and goes with the next look",
          "[repair][hint]") {
  Cluster cluster(3);
  cluster.nodes[0].hints->keep(cluster.nodes[1].id, "k", "a");
  cluster.start();
  REQUIRE(cluster.world.run_until([&] { return cluster.nodes[1].store->value("k") == Bytes("a"); },
                                  5s));
  cluster.nodes[0].hints->keep(cluster.nodes[1].id, "k", "ab");  // before the ack is here
  cluster.world.run_for(100ms);
  REQUIRE(cluster.nodes[0].hints->size() == 1);
  REQUIRE(cluster.soon([&] { return cluster.nodes[0].hints->size() == 0; }, 3s));
  REQUIRE(cluster.nodes[1].store->value("k") == Bytes("ab"));
}

TEST_CASE("hints: a target that fails stops the stream until the next look", "[repair][hint]") {
  Cluster cluster(3);
  cluster.nodes[1].store->disk_full = true;
  for (std::size_t i = 0; i < 50; ++i) {
    cluster.nodes[0].hints->keep(cluster.nodes[1].id, key_name(i), "h");
  }
  cluster.start(0);
  cluster.start(1);
  cluster.world.run_for(5s);
  REQUIRE(cluster.nodes[0].hints->size() == 50);
  REQUIRE(cluster.board.calls[runtime::Verb::DeliverHints] <= 6);
  cluster.nodes[1].store->disk_full = false;
  cluster.board.down.insert(cluster.nodes[1].at);  // up in the view, but silent
  cluster.world.run_for(5s);
  REQUIRE(cluster.nodes[0].hints->size() == 50);
  cluster.board.down.clear();
  REQUIRE(cluster.soon([&] { return cluster.nodes[0].hints->size() == 0; }, 3s));
}

TEST_CASE("hints: damaged and refused ones stay, counted once, and hold nothing up",
          "[repair][hint]") {
  Cluster cluster(3);
  cluster.nodes[0].hints->keep(cluster.nodes[1].id, "bad", "x", true);
  cluster.nodes[0].hints->keep(cluster.nodes[1].id, "no-letters", "zy");
  cluster.nodes[0].hints->keep(cluster.nodes[1].id, "good", "g");
  cluster.start();
  cluster.world.run_for(5s);
  REQUIRE(cluster.nodes[0].hints->size() == 2);
  REQUIRE(cluster.nodes[1].store->value("good") == Bytes("g"));
  REQUIRE(has_metric(*cluster.nodes[0].metrics, "parley_hints_useless_total 2"));
}

TEST_CASE("hints: a node that leaves drops those of no use, but no only copy", "[repair][hint]") {
  Cluster cluster(3);
  auto view = std::make_shared<membership::View>(*cluster.nodes[0].view);
  view->members[0].record.ring.status = ring::RingStatus::Emptying;
  cluster.nodes[0].view = view;
  cluster.nodes[0].hints->keep(cluster.nodes[1].id, "bad", "x", true);
  cluster.nodes[0].hints->keep(cluster.nodes[1].id, "no-letters", "zy");
  cluster.nodes[0].hints->keep(cluster.nodes[1].id, "only", "zy", false, true);
  cluster.start();
  CHECK(cluster.soon([&] { return cluster.nodes[0].hints->size() == 1; }, 5s));
  cluster.world.run_for(5s);
  CHECK(cluster.nodes[0].hints->size() == 1);
  CHECK(has_metric(*cluster.nodes[0].metrics, "parley_hints_useless_total 3"));
}

TEST_CASE("hints: one for a damaged record stays and holds no other up", "[repair][hint]") {
  Cluster cluster(3);
  REQUIRE(cluster.options.batch_bytes.set(1_KiB).ok());
  cluster.nodes[1].store->damage(key_name(0));
  for (std::size_t i = 0; i < 1000; ++i) {
    cluster.nodes[0].hints->keep(cluster.nodes[1].id, key_name(i), "h");
  }
  cluster.start(0);
  cluster.start(1);
  REQUIRE(cluster.soon([&] { return cluster.nodes[0].hints->size() == 1; }, 900ms));
  cluster.world.run_for(5s);
  REQUIRE(cluster.nodes[0].hints->size() == 1);
  cluster.mend_when_met();
  cluster.nodes[2].store->put(key_name(0), "g");
  REQUIRE(cluster.soon([&] { return cluster.nodes[0].hints->size() == 0; }, 5s));
  REQUIRE(cluster.nodes[1].store->value(key_name(0)) == Bytes("gh"));
}

TEST_CASE("hints: a target that owns the key no more sends them to who does", "[repair][hint]") {
  Cluster cluster(5);
  cluster.take_off_ring(4);
  for (std::size_t i = 0; i < 30; ++i) {
    cluster.nodes[0].hints->keep(cluster.nodes[4].id, key_name(i), "h");
  }
  const std::size_t down = 3;
  cluster.set_up(down, false);
  cluster.start();
  cluster.world.run_for(3s);
  std::size_t blocked = 0;
  std::map<Bytes, Bytes> expected;
  for (std::size_t i = 0; i < 30; ++i) {
    const auto owners = cluster.owners_of(key_name(i));
    if (std::find(owners.begin(), owners.end(), down) != owners.end()) ++blocked;
    expected[key_name(i)] = "h";
  }
  REQUIRE(blocked > 0);
  REQUIRE(blocked < 30);
  REQUIRE(cluster.nodes[0].hints->size() == blocked);
  cluster.set_up(down, true);
  REQUIRE(cluster.soon([&] { return cluster.nodes[0].hints->size() == 0; }, 5s));
  REQUIRE(cluster.all_equal(expected));
  REQUIRE(cluster.nodes[4].store->size() == 0);
}

}  // namespace
}  // namespace parley::repair::test
