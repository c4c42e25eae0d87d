// Erased keys give their room back, in memory and on the disk.
#include <set>

#include "base/random.h"
#include "storage/memtable/record_memory.h"
#include "tests/unit/storage/store_case.h"

using namespace parley;
using namespace parley::storage_test;

namespace {

RecordKey spread(int number) {
  const Bytes key = std::to_string(number);
  return record_key(key, record_digest(key, ""));
}

struct ReclaimedStore : StoreCase {
  explicit ReclaimedStore(std::uint64_t memory_bytes) {
    store.settings().glances = false;
    store.settings().free_bytes = [this](const std::string&) { return free_bytes; };
    REQUIRE(store.options().memory_bytes.set(memory_bytes).ok());
    store.reopen();
  }
  ~ReclaimedStore() { store.close(); }

  void write(int from, int to, bool erases = false) {
    int changed = 0;
    for (int i = from; i < to; ++i) {
      const RecordKey key = spread(i);
      store->update(key, erases ? EraseIf{record_digest(key.key, value)} : put(value),
                    Durability::Fsync,
                    [&](const Result<Updated>& done) { changed += done && done->changed ? 1 : 0; });
      if (i % 256 == 255) world.run_for(1ms);
    }
    world.run_for(0ms);
    REQUIRE(changed == to - from);
  }
  void erase(int from, int to) { write(from, to, true); }
  // How many of these are known to be missing, without a read.
  int denied(int from, int to) {
    int count = 0;
    for (int i = from; i < to; ++i) {
      const Found* found = store->known(spread(i));
      count += found != nullptr && found->condition == Condition::Missing ? 1 : 0;
    }
    return count;
  }

  const Bytes value = Bytes(100, 'v');
  std::uint64_t free_bytes = 4096_MiB;
};

// A memory over a table of tokens.
struct ReclaimedMemory {
  explicit ReclaimedMemory(std::uint64_t bytes) : memory(bytes) {}
  void write(int number, bool exists = true) {
    const Version version(spread(number), exists ? Found{Condition::Sound, "v", 1} : Found{});
    memory.stage(memory.learn(spread(number), {}), version);
    memory.commit(version);
  }
  void flush() {
    const auto slice = memory.to_fold({}, SIZE_MAX, SIZE_MAX);
    REQUIRE_FALSE(slice.last);
    for (const Version& one : slice.records) {
      table.erase(one.key().token);
      if (one.condition() == Condition::Sound) table.insert(one.key().token);
    }
    memory.folded(slice.records);
    memory.make_room();
  }
  void walk() {
    memory.begin_reclaim();
    while (!memory.reclaim_some()) {
    }
  }
  void reclaim() {
    walk();
    memory.take_tokens(std::vector(table.begin(), table.end()));
    memory.end_reclaim(true);
  }

  RecordMemory memory;
  std::set<Token> table;
};

}  // namespace

TEST_CASE("reclaim: the filter forgets erased keys, and no others (keys come and go)") {
  ReclaimedStore test(GENERATE(0_KiB, 128_KiB));
  for (int i = 1; i <= 600; ++i) {
    const HintKey key{node_id(static_cast<std::uint8_t>(i % 3)), spread(-i)};
    REQUIRE(test.update_hint(key, false, {1}, put("hint")).ok());
  }
  test.write(0, 2000);
  for (int at = 0; at < 10'000; at += 250) {
    test.write(at + 2000, at + 2250);
    test.erase(at, at + 250);
    REQUIRE(test.denied(at + 250, at + 2250) == 0);
  }
  test.world.run_for(1s);
  CHECK(test.denied(0, 7000) > 6700);
  for (int i = 1; i <= 600; ++i) REQUIRE(test.find_hints(spread(-i))->size() == 1);
}

TEST_CASE("reclaim: the filter forgets erased hints") {
  ReclaimedStore test(0);
  for (int i = 0; i < 200; ++i) {
    REQUIRE(test.update_hint({node_id(1), spread(i)}, false, {1}, put("hint")).ok());
  }
  REQUIRE(test.denied(0, 200) == 0);
  REQUIRE(*test.drop_hints(node_id(1)) == 200);
  test.world.run_for(1s);
  CHECK(test.denied(0, 200) > 160);
}

TEST_CASE("reclaim: the new filter has the keys that reach the table after it was read") {
  ReclaimedMemory test(0);
  test.write(1);
  test.walk();
  test.write(2);
  test.flush();
  test.memory.end_reclaim(true);
  CHECK(test.memory.committed(spread(1)) == nullptr);
  CHECK(test.memory.committed(spread(2)) == nullptr);
}

TEST_CASE("reclaim: the old filter stays (the table cannot be read)") {
  ReclaimedMemory test(0);
  test.write(1);
  test.flush();
  test.walk();
  test.memory.end_reclaim(false);
  CHECK(test.memory.committed(spread(1)) == nullptr);
}

TEST_CASE("reclaim: an erased record stays while the table or a listing may show its row") {
  ReclaimedMemory test(1_MiB);
  test.write(1, false);
  test.reclaim();
  CHECK(test.memory.size() == 1);
  const auto listing = test.memory.begin_listing();
  test.flush();
  test.reclaim();
  CHECK(test.memory.size() == 1);
  test.memory.end_listing(listing);
  test.reclaim();
  CHECK(test.memory.size() == 0);
}

TEST_CASE("reclaim: memory levels off, and its cache still makes room (it was never full)") {
  ReclaimedMemory test(1_MiB);
  test.write(-1);
  for (int i = 0; i < 50'000; ++i) {
    test.write(i);
    if (i >= 1000) test.write(i - 1000, false);
    if (i % 100 == 99) test.flush();
    if (test.memory.needs_reclaim()) test.reclaim();
  }
  CHECK(test.memory.size() < 2000);
  CHECK(test.memory.uncounted_bytes() < 40_KiB);
  REQUIRE(test.memory.holds(spread(-1)));
  for (int i = 50'000; i < 80'000; ++i) test.memory.learn(spread(i), {});
  CHECK_FALSE(test.memory.holds(spread(-1)));
}

TEST_CASE("erasures: an idle store keeps under 20 bytes for each") {
  constexpr int kKeys = 40'000;
  ReclaimedStore test(16_MiB);
  test.write(0, kKeys);
  test.world.run_for(30s);
  test.erase(0, kKeys);
  test.world.run_for(30s);
  CHECK(test.store->bytes_on_disk() / kKeys < 20);
  CHECK(test.metric("parley_store_memory_bytes") / kKeys < 20);
}

TEST_CASE("erasures: they need no room for their flush (the reserve is used up)") {
  ReclaimedStore test(128_MiB);
  test.write(0, 5000);
  test.erase(0, 5000);
  test.free_bytes = 4_MiB + 64_KiB;
  if (GENERATE(false, true)) test.store.reopen();
  test.world.run_for(1s);
  REQUIRE_FALSE(test.update(spread(0), put("refused")).ok());
  test.world.run_for(1s);
  CHECK(test.metric("parley_store_unfolded_bytes") == 0);
}

TEST_CASE("erasures: a listing finds the few records among many that are erased") {
  ReclaimedStore test(0);
  test.write(0, 2);
  REQUIRE(test.store.options().memory_bytes.set(128_MiB).ok());
  test.store.reopen();
  test.write(2, 15'000);
  test.erase(4, 15'000);
  std::multiset<Bytes> keys;
  for (auto page = *test.list_records(); !page.empty();
       page = *test.list_records(page.back().key)) {
    for (const ListedRecord& one : page) keys.insert(one.key.key);
  }
  CHECK(keys == std::multiset<Bytes>{"0", "1", "2", "3"});
}
