// The survey, while records change: it ends with the sums of the start, a filter that has every
// key, and no digest that is out of date.
#include "base/random.h"
#include "storage/memtable/record_memory.h"
#include "tests/fake/fault_vfs.h"
#include "tests/unit/storage/raw_database.h"
#include "tests/unit/storage/store_case.h"

using namespace parley;
using namespace parley::storage_test;

namespace {

using Sums = std::map<Slot, std::uint64_t>;

Sums sums_of(const std::vector<SlotDigest>& slots) {
  Sums out;
  for (const auto& [slot, sum] : slots) out[slot] = sum;
  return out;
}

Sums sums_of(const std::map<RecordKey, Bytes>& records) {
  Sums out;
  for (const auto& [key, value] : records) {
    out[slot_of(key.token)] += slot_term(key.token, key.key, record_digest(key.key, value));
  }
  return out;
}

// Memory beside a table that is a map. Anything may happen between the reading of a page and its
// arrival.
class Model {
 public:
  explicit Model(std::uint64_t seed) : random_(seed), memory_(random_.below(3) * 1500) {
    memory_.begin_survey(true);
    for (int i = 0; i < kKeys; ++i) {
      if (random_.below(4) != 0) table_[nth(i)] = records_[nth(i)] = new_value();
      if (random_.below(4) == 0) memory_.replay(nth(i), change(nth(i)));
    }
    at_open_ = sums_of(records_);
  }

  void run() {
    while (!memory_.survey().is_over()) {
      const RecordKey key = nth(static_cast<int>(random_.below(kKeys)));
      switch (random_.below(6)) {
        case 0: page_ ? take_page() : read_page(); break;
        case 1: fold(); break;
        case 2: learn(key); break;
        default: write(key);
      }
      memory_.make_room();
    }
    REQUIRE(sums_of(memory_.survey().take_sums(kDefaultKeyspace)) == at_open_);
    for (int i = 0; i < kKeys; ++i) check(nth(i));
  }

 private:
  static constexpr int kKeys = 24;

  Bytes new_value() { return "v" + std::to_string(++written_); }
  static Found found_in(const std::map<RecordKey, Bytes>& records, const RecordKey& key) {
    const auto at = records.find(key);
    if (at == records.end()) return {};
    return {Condition::Sound, at->second, record_digest(key.key, at->second)};
  }
  Found change(const RecordKey& key) {
    records_[key] = new_value();
    if (random_.below(4) == 0) records_.erase(key);
    return found_in(records_, key);
  }
  RecordMemory::Place learn(const RecordKey& key) {
    const auto place = memory_.find(key);
    return place != nullptr ? place : memory_.learn(key, found_in(table_, key));
  }
  void check(const RecordKey& key) {
    const std::uint64_t digest = found_in(records_, key).digest, known = memory_.known_digest(key);
    REQUIRE((known == 0 || known == digest));
    REQUIRE(learn(key)->committed.digest() == digest);
  }
  void write(const RecordKey& key) {
    const std::uint64_t known = memory_.known_digest(key);
    if (known != 0 && random_.below(2) == 0) memory_.stand_in(key, known);
    check(key);
    const Version version(key, change(key));
    memory_.stage(learn(key), version);
    memory_.commit(version);
  }
  void fold() {
    const auto slice = memory_.to_fold(std::nullopt, 1 + random_.below(kKeys), 1_MiB);
    for (const Version& version : slice.records) {
      table_[version.key().copy()] = version.value();
      if (version.condition() == Condition::Missing) table_.erase(version.key().copy());
    }
    memory_.folded(slice.records);
  }
  void read_page() {
    if (!keeps_snapshot_) snapshot_ = table_;
    page_.emplace();
    auto row = last_ ? snapshot_.upper_bound(*last_) : snapshot_.begin();
    for (auto left = 1 + random_.below(4); left > 0 && row != snapshot_.end(); --left, ++row) {
      page_->add(row->first, record_digest(row->first.key, row->second));
      last_ = row->first;
    }
    page_->is_last = row == snapshot_.end();
    keeps_snapshot_ = page_->keeps_snapshot = !page_->is_last && random_.below(4) == 0;
  }
  void take_page() { memory_.take_page(*std::exchange(page_, std::nullopt)); }

  Random random_;
  RecordMemory memory_;
  std::map<RecordKey, Bytes> records_, table_, snapshot_;
  Sums at_open_;
  std::optional<SurveyPage> page_;
  std::optional<RecordKey> last_;
  bool keeps_snapshot_ = false;
  int written_ = 0;
};

constexpr int kRecords = 40;
constexpr Duration kPageTime = 1s;

// A store that has just started, and has surveyed only two of its records.
struct Surveying : StoreCase {
  explicit Surveying(SqliteSettings settings = fake::inline_settings())
      : StoreCase(std::move(settings)) {
    use_the_table();
    for (int i = 0; i < kRecords; ++i) {
      records[nth(i)] = Bytes(1000, 'v');
      REQUIRE(update(nth(i), put(records[nth(i)])).ok());
    }
    world.run_for(0ms);
    store.close();
    store.settings().survey_rows = 2;
    store.settings().survey_time = kPageTime;
    REQUIRE(store.options().survey_wait.set(0s).ok());
  }
  void start() {
    store.open();
    store->when_surveyed([this] { is_over = true; });
  }
  Sums sums_at_the_end() {
    if (store.settings().threads == StoreThreads::Inline) world.run_for(kRecords * kPageTime);
    REQUIRE(world.run_real_until([this] { return is_over; }, 10s));
    return sums_of(store->take_slot_digests(kDefaultKeyspace));
  }

  std::map<RecordKey, Bytes> records;  // at the start
  bool is_over = false;
};

}  // namespace

TEST_CASE("survey: whatever changes meanwhile, it gives the sums of the start (seeded)") {
  for (std::uint64_t seed = 1; seed <= 1000; ++seed) {
    CAPTURE(seed);
    Model(seed).run();
  }
}

TEST_CASE("survey: a row counts once (it is marked while its page is on the way, or before)") {
  RecordMemory memory(1_MiB);
  memory.begin_survey(true);
  const bool page_is_older = GENERATE(true, false);
  memory.survey().marked(nth(1), 7);
  SurveyPage page;
  page.add(nth(1), page_is_older ? 7 : 0);
  page.is_last = true;
  memory.take_page(page);
  CHECK(memory.survey().take_sums(kDefaultKeyspace).at(0).sum == slot_term(nth(1).token, "k1", 7));
  CHECK(memory.known_digest(nth(1)) == 0);
}

TEST_CASE("survey: the store reads and writes before it is over") {
  Surveying test(GENERATE(fake::inline_settings(), threaded_settings()));
  test.start();
  CHECK_FALSE(test.is_over);
  CHECK(test.store->holds_data());
  CHECK(test.metric("parley_store_surveyed_ratio") != 1);
  CHECK(test.get(nth(kRecords - 1))->value == test.records[nth(kRecords - 1)]);
  CHECK(test.get(nth(kRecords))->condition == Condition::Missing);
  CHECK(test.update(nth(30), put("new"))->before == Condition::Sound);
  CHECK(test.update(nth(31), put(""))->changed);
  CHECK(test.update(nth(kRecords), put("added"))->before == Condition::Missing);
  CHECK(test.sums_at_the_end() == sums_of(test.records));
  CHECK(test.metric("parley_store_surveyed_ratio") == 1);
  for (int i = 0; i <= kRecords; ++i) {
    CHECK(test.get(nth(i))->condition == (i == 31 ? Condition::Missing : Condition::Sound));
  }
}

TEST_CASE("survey: damage that is found ahead of it leaves the sums of the start") {
  Surveying test;
  raw_sql(test.store.directory() + "/parley.db",
          "UPDATE records SET value=x'00' WHERE key=CAST('k30' AS BLOB); DELETE FROM journal");
  REQUIRE(test.store.options().memory_bytes.set(GENERATE(0U, 100'000U)).ok());
  test.start();
  CHECK(test.get(nth(30))->condition == Condition::Damaged);
  CHECK(test.sums_at_the_end() == sums_of(test.records));
  CHECK(test.metric("parley_store_damaged_total") == 1);
}

TEST_CASE("survey: a page that cannot be read ends the node, and the survey is never over") {
  fake::FaultVfs vfs;
  SqliteSettings settings = fake::inline_settings();
  settings.vfs = vfs.name();
  Surveying test(settings);
  test.start();
  vfs.inject({VfsFile::Database, VfsCall::Read, VfsVerdict::Fail});
  test.world.run_for(kRecords * kPageTime);
  REQUIRE(test.store.fatal().has_value());
  CHECK(test.store.fatal()->message.starts_with("the store cannot read: "));
  CHECK_FALSE(test.is_over);
}

TEST_CASE("survey: a store closes in order amid it") {
  Surveying test(GENERATE(fake::inline_settings(), threaded_settings()));
  test.start();
  test.store->finish();
  test.world.run_for(kRecords * kPageTime);
  test.store.close();
  test.is_over = false;  // a thread may have been that quick
  test.start();
  test.store.close();
  test.world.run_for(kRecords * kPageTime);
  CHECK_FALSE(test.is_over);
  test.start();
  CHECK(test.sums_at_the_end() == sums_of(test.records));
}

TEST_CASE("survey: that of an empty store is over at once (no time to wait)") {
  StoreCase test;
  REQUIRE(test.store.options().survey_wait.set(0s).ok());
  test.store.reopen();
  CHECK(test.metric("parley_store_surveyed_ratio") == 1);
  CHECK_FALSE(test.store->holds_data());
}

TEST_CASE("survey: updates of a new key keep their order (it ends while the first one waits)") {
  SqliteSettings settings = fake::inline_settings();
  settings.glances = false;
  settings.survey_rows = 1;
  settings.survey_time = 1ms;
  Duration batch_time{0};
  settings.batch_time = [&] { return batch_time; };
  StoreCase test(settings);
  test.use_the_table();
  for (int i = 0; i < 4; ++i) REQUIRE(test.update(nth(i), put("v")).ok());
  REQUIRE(test.store.options().survey_wait.set(0s).ok());
  test.store.reopen();
  batch_time = 100ms;
  test.store->update(nth(9), put("first"), Durability::Fsync, [](const Result<Updated>&) {});
  REQUIRE(test.metric("parley_store_read_queue") == 1);
  test.world.run_for(50ms);
  REQUIRE(test.metric("parley_store_surveyed_ratio") == 1);
  test.store->update(nth(9), put("second"), Durability::Fsync, [](const Result<Updated>&) {});
  batch_time = 0ms;
  test.world.run_for(1s);
  CHECK(test.get(nth(9))->value == "second");
}
