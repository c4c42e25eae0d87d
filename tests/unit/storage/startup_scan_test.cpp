// The startup scan of an old table, while records change: it ends with the sums of the start.
#include <filesystem>

#include "base/random.h"
#include "tests/fake/fault_vfs.h"
#include "tests/fake/old_file.h"
#include "tests/unit/storage/raw_database.h"
#include "tests/unit/storage/store_case.h"

using namespace parley;
using namespace parley::storage_test;

namespace {

// A store on a file of format 3, whose start scans only two of its records.
struct Scanning : StoreCase {
  using Sums = std::map<Slot, std::uint64_t>;
  static constexpr int kRecords = 40;
  static constexpr Duration kPageTime = 1s;

  static RecordKey key(int number) { return record_key(nth(number).key, nth(number).token << 5); }

  explicit Scanning(SqliteSettings settings = fake::inline_settings())
      : StoreCase(std::move(settings)) {
    store.close();
    for (const char* ending : {"", "-wal", "-shm"}) std::filesystem::remove(path + ending);
    fake::OldFile file(path, 3);
    for (int i = 0; i < kRecords; ++i) file.put(key(i), records[key(i)] = Bytes(1000, 'v'));
    file.finish();
    store.settings().survey_rows = 2;
    if (is_inline()) store.settings().survey_time = kPageTime;
    REQUIRE(store.options().survey_wait.set(0s).ok());
    REQUIRE(store.options().memory_bytes.set(0).ok());
  }
  bool is_inline() { return store.settings().threads == StoreThreads::Inline; }
  void start() {
    store.reopen();
    is_over = false;
    store->when_surveyed([this] { is_over = true; });
  }
  Sums true_sums() const {
    Sums out;
    for (const auto& [its, value] : records) {
      out[slot_of(its.token)] += slot_term(its.token, its.key, record_digest(its.key, value));
    }
    return out;
  }
  Sums sums_at_the_end() {
    if (is_inline()) world.run_until([this] { return is_over; }, kRecords * kPageTime);
    REQUIRE(run_until([this] { return is_over; }));
    Sums out;
    for (const auto& [slot, sum] : store->take_slot_digests(kDefaultKeyspace)) out[slot] = sum;
    return out;
  }
  void migrate() {
    if (is_inline()) world.run_for(5s);
    REQUIRE(run_until([this] { return metric("parley_store_migrating") == 0; }));
  }

  const std::string path = store.directory() + "/parley.db";
  std::map<RecordKey, Bytes> records;
  bool is_over = false;
};

}  // namespace

TEST_CASE("startup scan: whatever changes meanwhile, it gives the sums of the start (seeded)") {
  Random random(GENERATE(range(1U, 9U)));
  Scanning test;
  REQUIRE(test.store.options().memory_bytes.set(random.below(3) * 1500).ok());
  for (int life = 0; life < 3; ++life) {
    test.start();
    const auto at_start = test.true_sums();
    for (int i = 0; i < 20; ++i) {
      const RecordKey key = Scanning::key(static_cast<int>(random.below(50)));
      test.records[key] = Bytes(random.below(4), 'w');
      REQUIRE(test.update(key, put(test.records[key])).ok());
      if (test.records[key].empty()) test.records.erase(key);
      test.world.run_for(Scanning::kPageTime / 2);
    }
    // The second life finds runs above the table, and the third one no table.
    REQUIRE(test.is_over == (life == 2));
    if (life == 0) continue;
    REQUIRE(test.sums_at_the_end() == at_start);
    test.migrate();
  }
}

TEST_CASE("startup scan: the store reads and writes before it is over") {
  Scanning test(GENERATE(fake::inline_settings(), threaded_settings()));
  const auto key = Scanning::key;
  test.start();
  CHECK_FALSE(test.is_over);
  CHECK(test.store->holds_data());
  CHECK(test.metric("parley_store_surveyed_ratio") != 1);
  CHECK(test.get(key(39))->value == test.records[key(39)]);
  CHECK(test.get(key(40))->condition == Condition::Missing);
  CHECK(test.update(key(30), put("new"))->before == Condition::Sound);
  CHECK(test.update(key(31), put(""))->changed);
  CHECK(test.update(key(40), put("added"))->before == Condition::Missing);
  CHECK(test.sums_at_the_end() == test.true_sums());
  CHECK(test.metric("parley_store_surveyed_ratio") == 1);
  test.migrate();
  for (int i = 0; i <= 40; ++i) {
    CHECK(test.get(key(i))->condition == (i == 31 ? Condition::Missing : Condition::Sound));
  }
}

TEST_CASE("startup scan: damage leaves the sums of the start (a read or the drain finds it)") {
  Scanning test;
  const RecordKey rotten = Scanning::key(30), marked = Scanning::key(20);
  raw_sql(test.path,
          "UPDATE records SET value=x'00' WHERE key=CAST('k30' AS BLOB);"
          "UPDATE records SET value=x'', digest=0 WHERE key=CAST('k20' AS BLOB)");
  test.records.erase(marked);
  REQUIRE(test.store.options().memory_bytes.set(GENERATE(0U, 100'000U)).ok());
  test.start();
  if (GENERATE(true, false)) CHECK(test.get(rotten)->condition == Condition::Damaged);
  CHECK(test.sums_at_the_end() == test.true_sums());
  CHECK(test.store->inventory().damaged_slots.contains({kDefaultKeyspace, slot_of(marked.token)}));
  test.migrate();
  CHECK(test.metric("parley_store_damaged_total") == 1);
  test.records.erase(rotten);
  test.start();
  CHECK(test.sums_at_the_end() == test.true_sums());
  for (const auto& key : {rotten, marked}) CHECK(test.get(key)->condition == Condition::Damaged);
}

TEST_CASE("startup scan: a page that cannot be read ends the node, and the scan is never over") {
  fake::FaultVfs vfs;
  SqliteSettings settings = fake::inline_settings();
  vfs.attach(settings);
  Scanning test(settings);
  test.start();
  REQUIRE(test.put_named("name", "a commit empties the readers' caches").ok());
  vfs.inject({VfsFile::Database, VfsCall::Read, VfsVerdict::Fail});
  test.world.run_for(Scanning::kRecords * Scanning::kPageTime);
  REQUIRE(test.store.fatal().has_value());
  CHECK(test.store.fatal()->message.starts_with("the store cannot read"));
  CHECK_FALSE(test.is_over);
}

TEST_CASE("startup scan: a store closes in order amid it") {
  Scanning test(GENERATE(fake::inline_settings(), threaded_settings()));
  for (const bool finishes : {true, false}) {
    test.start();
    finishes ? test.store->finish() : test.store.close();
    test.world.run_for(Scanning::kRecords * Scanning::kPageTime);
    CHECK_FALSE(test.is_over);
  }
  test.start();
  CHECK(test.sums_at_the_end() == test.true_sums());
}

TEST_CASE("startup scan: that of an empty table is over at once (no time to wait)") {
  Scanning test;
  raw_sql(test.path, "DELETE FROM records");
  test.start();
  CHECK(test.is_over);
  CHECK_FALSE(test.store->holds_data());
}

TEST_CASE("startup scan: the store knows each keyspace of the table") {
  Scanning test;
  raw_sql(test.path, "UPDATE records SET keyspace=7 WHERE key=CAST('k30' AS BLOB)");
  test.start();
  CHECK(test.sums_at_the_end().size() == 39);
  CHECK(test.store->take_slot_digests(7).size() == 1);
  CHECK(test.store->inventory().with_records == std::set<KeyspaceNumber>{1, 7});
}

TEST_CASE("startup scan: the store knows of a damaged record that only the journal has") {
  Scanning test;
  std::filesystem::remove(test.path);
  fake::OldFile file(test.path, 3);
  file.put_commit(1, {{{7, 0, "key"}, "value"}});
  file.exec("UPDATE journal SET entries=CAST(substr(entries, 1, length(entries)-1)||'?' AS BLOB)");
  file.finish();
  test.start();
  REQUIRE(test.is_over);
  CHECK(test.store->holds_data());
  CHECK(test.store->inventory().with_records.contains(7));
  CHECK(test.store->inventory().damaged_slots.contains({7, 0}));
}
