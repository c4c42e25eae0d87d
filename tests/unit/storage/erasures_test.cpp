// Erased keys give their room back, in memory and on the disk.
#include <set>

#include "tests/unit/storage/store_case.h"

using namespace parley;
using namespace parley::storage_test;

namespace {

RecordKey spread(int number) {
  const Bytes key = std::to_string(number);
  return record_key(key, record_digest(key, ""));
}

struct ErasingStore : StoreCase {
  explicit ErasingStore(std::uint64_t memory_bytes) {
    store.settings().glances = false;
    store.settings().free_bytes = [this](const std::string&) { return free_bytes; };
    REQUIRE(store.options().memory_bytes.set(memory_bytes).ok());
    store.reopen();
  }
  ~ErasingStore() { store.close(); }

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

  const Bytes value = Bytes(100, 'v');
  std::uint64_t free_bytes = 4096_MiB;
};

}  // namespace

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

TEST_CASE("erasures: they are still flushed (the reserve is used up)") {
  ErasingStore test(128_MiB);
  test.write(0, 5000);
  test.erase(0, 5000);
  test.free_bytes = 6_MiB;  // a sixteenth of it, and what the next checkpoint takes
  if (GENERATE(false, true)) test.store.reopen();
  test.world.run_for(1s);
  REQUIRE_FALSE(test.update(spread(0), put("refused")).ok());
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
