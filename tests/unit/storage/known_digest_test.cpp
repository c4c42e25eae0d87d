// Records of which memory has only the digest: what the store tells of them, and how they are
// replaced without a read.
#include "tests/fake/fault_vfs.h"
#include "tests/fake/run_rot.h"
#include "tests/unit/storage/store_case.h"

using namespace parley;
using namespace parley::storage_test;

namespace {

constexpr int kRecords = 20;

// A store with more records than fit into its memory. It observes itself.
struct LargeStore : StoreCase, RecordObserver {
  explicit LargeStore(SqliteSettings settings = fake::inline_settings())
      : StoreCase(std::move(settings)) {
    use_the_table();
    for (int i = 0; i < kRecords; ++i) REQUIRE(update(nth(i), put("old")).ok());
    world.run_for(0ms);
    REQUIRE(store.options().memory_bytes.set(1500).ok());
    start();
  }
  void start() {
    store.reopen();
    store->observe(this);
    for (int i = 0; i < 3 * kRecords; ++i) REQUIRE(get(nth(i == 0 ? 0 : 1 + i % 19)).ok());
  }
  void record_changed(KeyspaceNumber, Token, ByteView changed, std::uint64_t before,
                      std::uint64_t after) override {
    if (changed == key.key) told.emplace_back(before, after);
  }
  void rot() {
    const auto is_key = [this](const KeyView& one, ByteView) { return one == key; };
    REQUIRE(fake::rot_values(store.directory(), is_key) == 1);
  }
  void begin_to_replace() {
    REQUIRE(store->known_digest(key) == old_digest);
    store->replace(key, old_digest, "new", Durability::Fsync,
                   [this](Result<Updated> result) { replaced = std::move(result); });
  }
  const Result<Updated>& end_of_replace() {
    REQUIRE(world.run_until([this] { return replaced.has_value(); }, 1s));
    return *replaced;
  }
  void push_it_out_of_memory() {
    for (int i = 1; i < 200; ++i) {
      REQUIRE(update(nth(1 + i % (kRecords - 1)), put(std::to_string(i))).ok());
    }
  }

  using Told = std::vector<std::pair<std::uint64_t, std::uint64_t>>;
  const RecordKey key = nth(0);
  const std::uint64_t old_digest = record_digest(key.key, "old");
  const std::uint64_t new_digest = record_digest(key.key, "new");
  std::optional<Result<Updated>> replaced;
  Told told;
};

}  // namespace

TEST_CASE("known digest: it is there whenever the record has left memory") {
  LargeStore test;
  CHECK(test.store->known_digest(test.key) == test.old_digest);
  CHECK(test.store->known_digest(nth(kRecords)) == 0);
  CHECK(test.metric("parley_store_digest_bytes") > 0);
  REQUIRE(test.update(test.key, put("new")).ok());
  CHECK(test.store->known_digest(test.key) == 0);
  test.push_it_out_of_memory();
  CHECK(test.store->known_digest(test.key) == test.new_digest);
  REQUIRE(test.update(test.key, put("")).ok());
  test.push_it_out_of_memory();
  CHECK(test.store->known_digest(test.key) == 0);
}

TEST_CASE("known digest: none is kept (the records fit into memory)") {
  LargeStore test;
  REQUIRE(test.store.options().memory_bytes.set(1_MiB).ok());
  test.start();
  CHECK(test.store->known_digest(test.key) == 0);
  CHECK(test.metric("parley_store_digest_bytes") == 0);
}

TEST_CASE("known digest: there is none while an update waits for the reader") {
  SqliteSettings settings = fake::inline_settings();
  settings.glances = false;
  LargeStore test(settings);
  test.store->update(test.key, put("new"), Durability::Fsync, [](const Result<Updated>&) {});
  CHECK(test.store->known_digest(test.key) == 0);
}

TEST_CASE("replace: it reads nothing, and is an update like any other") {
  LargeStore test;
  const std::uint64_t inline_reads = test.metric("parley_store_glances_total");
  test.begin_to_replace();
  const auto& replaced = test.end_of_replace();
  REQUIRE(replaced.ok());
  CHECK(replaced->changed);
  CHECK(replaced->digest == test.new_digest);
  CHECK(test.told == LargeStore::Told{{test.old_digest, test.new_digest}});
  CHECK(test.metric("parley_store_glances_total") == inline_reads);
  test.start();
  CHECK(test.get(test.key)->value == "new");
}

TEST_CASE("replace: until its commit, reads and listings show the old, and updates see the new") {
  LargeStore test;
  std::optional<Result<std::vector<ListedRecord>>> listed;
  test.store->scan({KeyInterval{}, 1, 1_MiB}, [&](auto rows) { listed = std::move(rows); });
  test.begin_to_replace();
  CHECK(test.store->known(test.key) == nullptr);
  std::optional<Result<Found>> read;
  test.store->get(test.key, [&read](Result<Found> found) { read = std::move(found); });
  Bytes seen;
  const auto look = [&seen](const Found& found) -> std::optional<Bytes> {
    seen = found.value;
    return std::nullopt;
  };
  test.store->update(test.key, look, Durability::Fsync, [](const Result<Updated>&) {});
  CHECK(seen == "new");
  REQUIRE(test.end_of_replace().ok());
  CHECK(test.get(test.key)->value == "new");
  REQUIRE((read && listed));
  CHECK((*read)->value == "old");
  CHECK((*listed)->at(0).found.value == "old");
}

TEST_CASE("replace: the old record stays (the disk is known to be full, or turns out so)") {
  fake::FaultVfs vfs;
  std::uint64_t free_bytes = 1024_MiB;
  SqliteSettings settings;
  vfs.attach(settings);
  settings.threads = StoreThreads::Inline;
  settings.free_bytes = [&free_bytes](const std::string&) { return free_bytes; };
  LargeStore test(settings);
  if (GENERATE(false, true)) {
    free_bytes = 0;
    test.world.run_for(150ms);
  } else {
    vfs.inject({VfsFile::Wal, VfsCall::Write, VfsVerdict::NoSpace, 1, 1});
  }
  test.begin_to_replace();
  test.store->update(test.key, put("newer"), Durability::Fsync, [](const Result<Updated>&) {});
  CHECK(test.get(test.key)->value == "old");
  REQUIRE_FALSE(test.end_of_replace().ok());
  CHECK(test.replaced->error().code == ErrorCode::DiskFull);
  CHECK(test.told.empty());
}

TEST_CASE("known digest: it goes when rot is met (by a read, or by a listing)") {
  LargeStore test;
  test.rot();
  REQUIRE(test.store->known_digest(test.key) == test.old_digest);
  const Found met = GENERATE(false, true) ? *test.get(test.key) : test.list_records()->at(0).found;
  CHECK(met.condition == Condition::Damaged);
  test.push_it_out_of_memory();
  CHECK(test.store->known_digest(test.key) == 0);
  CHECK(test.told == LargeStore::Told{{test.old_digest, 0}});
}

TEST_CASE("replace: it mends a rotten value, and observers can follow (a listing meets the rot)") {
  LargeStore test;
  test.rot();
  test.store->scan({KeyInterval{}, 1, 1_MiB}, [](const auto&) {});
  // Before the listing, or in any turn from then to the mark that it asks for. As a replica does,
  // it updates the record once the digest is no longer known.
  int turns = GENERATE(range(0, 8));
  std::function<void()> go_on = [&] {
    if (turns-- > 0) return test.loop.post(go_on);
    if (test.store->known_digest(test.key) != 0) return test.begin_to_replace();
    test.store->update(test.key, put("new"), Durability::Fsync,
                       [&test](Result<Updated> result) { test.replaced = std::move(result); });
  };
  go_on();
  REQUIRE(test.end_of_replace().ok());
  test.push_it_out_of_memory();
  std::uint64_t digest = test.old_digest;
  for (const auto& [before, after] : test.told) CHECK(before == std::exchange(digest, after));
  CHECK(digest == test.new_digest);
  CHECK(test.get(test.key)->value == "new");
}
