// Listings that carry the version sets: what a source puts into a page, and when a node asks so.
#include "repair/anti_entropy/shared_cache.h"
#include "repair/local_copies.h"
#include "storage/forwarding_store.h"
#include "tests/catch.h"
#include "tests/fake/key_of_token.h"
#include "tests/unit/repair/repair_cluster.h"

namespace parley::repair::test {
namespace {

using fake::key_in_slot;
using runtime::Verb;

// It counts what it reads, and gives the key of one row wrongly, as an old table may.
class ScannedStore final : public storage::ForwardingStore {
 public:
  using ForwardingStore::ForwardingStore;
  void scan(storage::RecordScan request,
            storage::Completion<std::vector<storage::ListedRecord>> done) override {
    ++scans;
    ForwardingStore::scan(std::move(request), [this, done](auto page) {
      for (storage::ListedRecord& record : *page) {
        ++records;
        if (record.key.key == rotten_key) record.key.key += '!';
      }
      done(std::move(page));
    });
  }
  std::size_t scans = 0, records = 0;
  Bytes rotten_key;
};

struct SetSource {
  SetSource() {
    auto owned = std::make_unique<MemoryStore>(world.node("127.0.0.1").loop());
    memory = owned.get();
    store = std::make_unique<ScannedStore>(std::move(owned));
  }
  // All pages of these slots.
  std::vector<ListReply> pages(const std::vector<Slot>& slots, std::size_t keys,
                               std::size_t bytes) {
    std::vector<ListReply> out;
    ListOrder order{storage::kDefaultKeyspace, kWholeKeys, slots, {}, keys, bytes};
    while (out.empty() || !out.back().last) {
      const std::size_t before = out.size();
      list_sets(*store, alive, order, [&out](const auto& page) { out.push_back(page.value()); });
      world.run_for(1s);
      REQUIRE(out.size() == before + 1);
      REQUIRE(out.size() < 1000);
      if (!out.back().last) order.after = out.back().keys.back().key;
    }
    return out;
  }

  fake::World world;
  MemoryStore* memory = nullptr;
  std::unique_ptr<ScannedStore> store;
  Lifetime alive;
};

std::vector<KeyedSet> copies_in(const std::vector<ListReply>& pages) {
  std::vector<KeyedSet> out;
  for (const ListReply& page : pages) {
    REQUIRE(page.sets.size() == page.keys.size());
    for (std::size_t i = 0; i < page.keys.size(); ++i)
      out.push_back({page.keys[i].key, page.sets[i]});
  }
  return out;
}

TEST_CASE("set listing: pages have each copy of their slots once, within their bounds",
          "[repair]") {
  const std::size_t max_keys = GENERATE(1U, 7U, 1000U), max_bytes = GENERATE(0U, 100U, 100'000U);
  const std::vector<Slot> slots = {0, 1, 2, 4, 6, 7, kSlotCount - 1};
  SetSource source;
  std::vector<KeyedSet> expected;
  for (const Slot slot : std::vector<Slot>{0, 1, 2, 3, 4, 5, 7, 8, kSlotCount - 1}) {
    for (std::size_t i = 0; i < 5; ++i) {
      const KeyedSet copy{key_in_slot(slot, i), Bytes(i == 3 ? 150 : 1 + 20 * i, 'a')};
      source.memory->put(copy.key, copy.set);
      if (std::ranges::binary_search(slots, slot)) expected.push_back(copy);
    }
  }
  const auto pages = source.pages(slots, max_keys, max_bytes);
  CHECK(copies_in(pages) == expected);
  for (const ListReply& page : pages) {
    std::size_t bytes = 0;
    for (const Bytes& set : page.sets) bytes += set.size();
    CHECK(page.keys.size() <= max_keys);
    CHECK((bytes <= max_bytes || page.keys.size() == 1));
  }
}

TEST_CASE("set listing: adjacent slots are read together", "[repair]") {
  SetSource source;
  std::vector<Slot> slots;
  for (Slot slot = 0; slot < 100; ++slot) {
    slots.push_back(slot);
    source.memory->put(key_in_slot(slot, 0), "a");
  }
  CHECK(copies_in(source.pages(slots, 1000, 1_MiB)).size() == 100);
  CHECK(source.store->scans == 2);  // the second finds the end
}

TEST_CASE("set listing: few sets are read in vain (scattered slots)", "[repair]") {
  const std::size_t set_bytes = GENERATE(1_KiB, 20_KiB, 200_KiB);
  SetSource source;
  std::vector<Slot> slots;
  for (Slot slot = 0; slot < 600; slot += 2) {
    slots.push_back(slot);
    source.memory->put(key_in_slot(slot, 0), Bytes(set_bytes, 'a'));
  }
  CHECK(copies_in(source.pages(slots, 1000, 64_KiB)).size() == slots.size());
  CHECK(source.store->records <= 2 * slots.size());
}

TEST_CASE("set listing: a row whose key has rotted is left out", "[repair]") {
  SetSource source;
  source.store->rotten_key = key_in_slot(3, 1);
  for (std::size_t i = 0; i < 3; ++i) source.memory->put(key_in_slot(3, i), "a");
  CHECK(copies_in(source.pages({3}, GENERATE(1U, 10U), 1_MiB)) ==
        std::vector<KeyedSet>{{key_in_slot(3, 0), "a"}, {key_in_slot(3, 2), "a"}});
}

// The second node has 1,000 keys in ten slots. Comparisons begin only when the test says so.
struct FillingCluster : Cluster {
  FillingCluster() : Cluster(2) {
    REQUIRE(options.sync_interval.set(3600s).ok());
    start();
    round();
    for (std::size_t i = 0; i < 1000; ++i) {
      const Bytes key = key_in_slot(i / 100, i);
      nodes[1].store->put(key, expected[key] = "a");
    }
  }
  void begin_comparison() {
    board.forget();
    moved.reset();
    nodes[0].repair->run_round(20s, [this](const auto& result) { moved = result.value(); });
  }
  // The keys that travelled.
  std::uint64_t compare() {
    begin_comparison();
    REQUIRE(world.run_until([this] { return moved.has_value(); }, 30s));
    return *moved;
  }
  std::size_t calls_by_key() { return board.calls[Verb::SyncList] + board.calls[Verb::SyncFetch]; }

  std::map<Bytes, Bytes> expected;
  std::optional<std::uint64_t> moved;
};

TEST_CASE("set listing: a node that rebuilds itself gets all sets so (hints have come first)",
          "[repair]") {
  FillingCluster cluster;
  cluster.set_serving(0, false);
  for (std::size_t i = 0; i < 1000; i += 50)
    cluster.nodes[0].store->put(key_in_slot(i / 100, i), "ab");
  CHECK(cluster.compare() == 1000);
  CHECK(cluster.calls_by_key() == 0);
  CHECK(cluster.nodes[0].store->size() == 1000);
  CHECK(cluster.nodes[0].store->value(key_in_slot(0, 50)) == "ab");
}

TEST_CASE(
    "set listing: a node that rebuilds itself fetches only what differs (its disk has records)",
    "[repair]") {
  FillingCluster cluster;
  for (const auto& [key, set] : cluster.expected) cluster.nodes[0].store->put(key, set);
  cluster.nodes[0].store->remove(key_in_slot(0, 7));
  cluster.set_serving(0, false);
  cluster.stop(0);
  cluster.nodes[0].metrics = std::make_unique<MetricRegistry>();
  cluster.start(0);
  REQUIRE(cluster.soon([&] { return cluster.all_equal(cluster.expected); }, 10s));
  CHECK(cluster.nodes[0].replica->merges == 1);
}

TEST_CASE("set listing: a node that serves still gives the keys that only it has", "[repair]") {
  FillingCluster cluster;
  const Bytes own = key_in_slot(4, 2000);
  cluster.nodes[0].store->put(own, cluster.expected[own] = "b");
  CHECK(cluster.compare() == 1001);
  CHECK(cluster.all_equal(cluster.expected));
  CHECK(cluster.board.calls[Verb::SyncListSets] > 0);
}

TEST_CASE("set listing: a slot that was emptied is copied so again", "[repair]") {
  FillingCluster cluster;
  cluster.compare();
  for (const auto& [key, set] : cluster.expected) cluster.nodes[0].store->remove(key);
  CHECK(cluster.compare() == 1000);
  CHECK(cluster.calls_by_key() == 0);
}

TEST_CASE("set listing: a copy that is damaged at the source is counted", "[repair]") {
  FillingCluster cluster;
  cluster.nodes[1].store->rot(key_in_slot(2, 222));
  CHECK(cluster.compare() == 999);
  CHECK(cluster.nodes[0].repair->comparisons().damaged_there == 1);
  CHECK_FALSE(cluster.nodes[0].repair->comparisons().vouch_for_earlier_boots());
}

TEST_CASE("set listing: later comparisons correct the source's sum (a slot's only record rots)",
          "[repair]") {
  FillingCluster cluster;
  cluster.nodes[1].store->put(key_in_slot(77, 0), "a");
  cluster.nodes[1].store->rot(key_in_slot(77, 0));
  for (int i = 0; i < 4; ++i) cluster.compare();
  CHECK(cluster.board.calls[Verb::SyncCompare] == 1);
  CHECK(cluster.nodes[0].repair->status().at(0).equal);
}

TEST_CASE("set listing: a purge waits for the sets of a page", "[repair]") {
  FillingCluster cluster;
  runtime::Fence& fence = cluster.nodes[0].rpc->fence();
  MemoryReplica& replica = *cluster.nodes[0].replica;
  replica.stands_still = true;
  cluster.begin_comparison();
  REQUIRE(cluster.world.run_until([&] { return replica.waiting_bytes > 0; }, 10s));
  fence.renew_token();
  cluster.world.run_for(1s);
  CHECK(fence.has_earlier_work());
  replica.go_on();
  REQUIRE(cluster.world.run_until([&] { return !fence.has_earlier_work(); }, 10s));
  CHECK_FALSE(cluster.moved);  // it does not wait for the whole comparison
}

TEST_CASE("set listing: a source paces its pages like copies", "[repair]") {
  FillingCluster cluster;
  REQUIRE(cluster.options.max_rate.set(640).ok());
  const NodeId& asked = cluster.nodes[1].id;
  const runtime::CallOptions options{5s, runtime::Channel::Bulk,
                                     SharedCache::question_tag(*cluster.nodes[0].view, asked)};
  const ListRequest request{cluster.nodes[0].view->keyspaces[0].id, {0}, "", 1000, 1_MiB};
  const Instant begun = cluster.world.now();
  for (int page = 0; page < 5; ++page) {
    std::size_t copies = 0;
    const auto call = cluster.nodes[0].rpc->call(
        cluster.nodes[1].at, Verb::SyncListSets, encode_list_request(request), options,
        [&copies](const Result<Bytes>& answer) {
          copies = decode_list_sets_reply(answer.value())->sets.size();
        });
    REQUIRE(cluster.world.run_until([&] { return copies > 0; }, 1s));
    CHECK(copies == 64);
  }
  CHECK(cluster.world.now() - begun > 380ms);  // four pages of 100 ms come before the last
}

}  // namespace
}  // namespace parley::repair::test
