// Erased keys give their room back, in memory and on the disk.
#include <set>

#include "tests/unit/storage/store_case.h"

using namespace parley;
using namespace parley::storage_test;

namespace {

struct ErasingStore : StoreCase {
  explicit ErasingStore(std::uint64_t memory_bytes) {
    store.settings().glances = false;
    store.settings().free_bytes = [this](const std::string&) { return free_bytes; };
    REQUIRE(store.options().memory_bytes.set(memory_bytes).ok());
    store.reopen();
  }
  ~ErasingStore() { store.close(); }

  RecordKey spread(int number) const {
    const Bytes key = std::to_string(number);
    return record_key(key, record_digest(key, "") >> token_shift);
  }
  void write(int from, int to, bool erases = false) {
    int changed = 0;
    for (int i = from; i < to; ++i) {
      const RecordKey key = spread(i);
      store->update(key, erases ? EraseIf{record_digest(key.key, value)} : put(value),
                    Durability::Fsync,
                    [&](const Result<Updated>& done) { changed += done && done->changed ? 1 : 0; });
      if (i % 256 == 255) world.run_for(1ms);
    }
    REQUIRE(run_until([&] { return changed == to - from; }));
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
  int token_shift = 0;
};

}  // namespace

TEST_CASE("erasures: the filters forget erased keys, and no others (keys come and go)") {
  ErasingStore test(GENERATE(0_KiB, 128_KiB));
  test.token_shift = 4;  // each range may keep CompactionPolicy::kMinGarbage
  for (int i = 1; i <= 600; ++i) {
    const HintKey key{node_id(static_cast<std::uint8_t>(i % 3)), test.spread(-i)};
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
  CHECK(test.denied(-600, 0) > 480);  // a hint does not pass for its record
  for (int i = 1; i <= 600; ++i) REQUIRE(test.find_hints(test.spread(-i))->size() == 1);
}

TEST_CASE("erasures: an idle store keeps under 20 bytes for each") {
  constexpr int kKeys = 40'000;
  ErasingStore test(16_MiB);
  test.write(0, kKeys);
  test.world.run_for(30s);
  test.erase(0, kKeys);
  test.world.run_for(30s);
  CHECK(test.store->bytes_on_disk() / kKeys < 20);
  CHECK(test.metric("parley_store_memory_bytes") / kKeys < 20);
}

TEST_CASE("erasures: they need no room for their flush (the reserve is used up)") {
  ErasingStore test(128_MiB);
  test.write(0, 5000);
  test.erase(0, 5000);
  test.free_bytes = 4_MiB + 64_KiB;
  if (GENERATE(false, true)) test.store.reopen();
  test.world.run_for(1s);
  REQUIRE_FALSE(test.update(test.spread(0), put("refused")).ok());
  test.world.run_for(1s);
  CHECK(test.metric("parley_store_unfolded_bytes") == 0);
}

TEST_CASE("erasures: a listing finds the few records among many that are erased") {
  ErasingStore test(0);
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
