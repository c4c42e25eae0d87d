// The journal, the memory in front of the table, and the folds between them: whatever is asked, the
// answers are those of one plain map.
#include "base/random.h"
#include "storage/journal_entry.h"
#include "tests/unit/storage/log_lines.h"
#include "tests/unit/storage/raw_database.h"
#include "tests/unit/storage/store_case.h"

using namespace parley;
using namespace parley::storage_test;

namespace {

Found sound(const Bytes& key, const Bytes& value) {
  return {Condition::Sound, value, record_digest(key, value)};
}

// Submits writes, listings and reads at random, and compares what comes with a map.
class Model {
 public:
  explicit Model(std::uint64_t seed) : random_(seed), test_(settings(seed)) {
    constexpr std::uint64_t kMemory[] = {0, 1000, 6000, 128_MiB};
    REQUIRE(test_.store.options().memory_bytes.set(kMemory[random_.below(4)]).ok());
    test_.store.reopen();
  }

  void run(int steps) {
    for (int step = 0; step < steps; ++step) {
      switch (random_.below(12)) {
        case 0: list_records(); break;
        case 1: list_slot(); break;
        case 2: read(); break;
        case 3: settle(); break;
        case 4:
          if (random_.below(4) == 0) reopen();
          break;
        default: write();
      }
      if (random_.below(3) == 0) test_.world.run_for(0ms);
    }
    reopen();
    std::map<Slot, std::uint64_t> sums;
    for (const auto& [key, value] : records_) {
      sums[slot_of(key.token)] += slot_term(key.token, key.key, record_digest(key.key, value));
    }
    for (const SlotDigest& slot : test_.store->take_slot_digests(kDefaultKeyspace)) {
      CHECK(slot.sum == sums[slot.slot]);
      sums.erase(slot.slot);
    }
    CHECK(sums.empty());
  }

  int replaced = 0;  // writes that needed no read

 private:
  static SqliteSettings settings(std::uint64_t seed) {
    SqliteSettings out = fake::inline_settings();
    out.glances = seed % 2 == 0;
    return out;
  }
  RecordKey any_key() {
    const std::uint64_t number = random_.below(60);
    // Three slots, with several keys of one token.
    return record_key("k" + std::to_string(number), number % 3 << 62 | number / 6 << 44);
  }
  void write() {
    const RecordKey key = any_key();
    const Bytes value = random_.below(4) == 0
                            ? Bytes()
                            : Bytes(random_.below(50) + 1, 'v') + std::to_string(++written_);
    const std::uint64_t digest = known_digest(key);
    if (value.empty()) {
      records_.erase(key);
    } else {
      records_[key] = value;
    }
    ++open_;
    const auto done = [this](const Result<Updated>& updated) {
      CHECK(updated.ok());
      --open_;
    };
    if (digest == 0) return test_.store->update(key, put(value), Durability::Fsync, done);
    ++replaced;
    test_.store->replace(key, digest, value, Durability::Fsync, done);
  }
  // 0: none, or that of another key. It is never that of an older value.
  std::uint64_t known_digest(const RecordKey& key) {
    const std::uint64_t digest = test_.store->known_digest(key);
    const auto found = records_.find(key);
    if (found != records_.end() && record_digest(key.key, found->second) == digest) {
      older_[key].insert(digest);
      return digest;
    }
    CHECK_FALSE(older_[key].contains(digest));
    if (found != records_.end()) older_[key].insert(record_digest(key.key, found->second));
    return 0;
  }
  void settle() {
    REQUIRE(test_.world.run_until([this] { return open_ == 0; }, 1s));
  }
  void reopen() {
    settle();
    test_.store.reopen();
  }
  void read() {
    settle();
    const RecordKey key = any_key();
    const auto found = test_.get(key);
    const auto expected = records_.find(key);
    CHECK(found->value == (expected == records_.end() ? Bytes() : expected->second));
  }
  void list_records() {
    settle();
    std::optional<RecordKey> after;
    std::vector<std::pair<RecordKey, Bytes>> seen;
    while (true) {
      const auto page = test_.list_records(after, 1 + random_.below(9), 1 + random_.below(200));
      if (page->empty()) break;
      for (const auto& record : *page) seen.emplace_back(record.key, record.found.value);
      after = page->back().key;
    }
    CHECK(seen == std::vector<std::pair<RecordKey, Bytes>>(records_.begin(), records_.end()));
  }
  void list_slot() {
    settle();
    const Slot slot = slot_of(any_key().token);
    std::vector<Bytes> expected, seen;
    for (const auto& [key, value] : records_) {
      if (slot_of(key.token) == slot) expected.push_back(key.key);
    }
    std::optional<RecordKey> after;
    const std::size_t limit = 1 + random_.below(9);
    while (true) {
      const auto page = test_.list_slot(slot, after, limit);
      for (const auto& one : *page) seen.push_back(one.key);
      if (page->size() < limit) break;
      const auto last = std::find_if(records_.begin(), records_.end(), [&](const auto& record) {
        return record.first.key == page->back().key;
      });
      after = last->first;
    }
    CHECK(seen == expected);
  }

  Random random_;
  StoreCase test_;
  std::map<RecordKey, Bytes> records_;
  std::map<RecordKey, std::set<std::uint64_t>> older_;
  int written_ = 0, open_ = 0;
};

}  // namespace

TEST_CASE("journal entries: what was appended is taken again, and rot is told from an end") {
  ByteWriter out;
  const RecordKey key = record_key("key", 0x0102030405060708);
  const Version version(key, sound("key", "value")), gone(record_key("gone"), Found{});
  append_entry(out, version);
  CHECK(to_hex(out.bytes()) ==
        "0100000008070605040302018e11112e79cf9fb10300000005000000809941e76b657976616c7565");
  append_entry(out, gone);
  const Bytes bytes = out.take();
  CHECK(bytes.size() == entry_bytes(version) + entry_bytes(gone));

  ByteView in = bytes;
  const auto first = take_entry(in);
  CHECK(first->key == key);
  CHECK(first->found.value == "value");
  const auto second = take_entry(in);
  CHECK(second->found.condition == Condition::Missing);
  CHECK(in.empty());

  for (std::size_t at = 0; at < entry_bytes(version); ++at) {
    Bytes rotten = bytes;
    rotten[at] = static_cast<char>(rotten[at] ^ 1);
    ByteView rest = rotten;
    const auto entry = take_entry(rest);
    if (at < 32) {
      CHECK_FALSE(entry.has_value());
    } else {
      CHECK(entry->found.condition == Condition::Damaged);
      CHECK(take_entry(rest)->key == record_key("gone"));
    }
  }
}

TEST_CASE("journal: answers are those of a plain map (random writes, listings and restarts)") {
  int replaced = 0;
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    INFO("seed " << seed);
    Model model(seed);
    model.run(300);
    replaced += model.replaced;
  }
  CHECK(replaced > 30);
}

TEST_CASE("journal: reads show what is durable, decisions build on what is on its way") {
  StoreCase test;
  REQUIRE(test.update(record_key("a"), put("1")).ok());
  Bytes decided_on;
  bool done = false;
  test.store->update(record_key("a"), put("2"), Durability::Fsync, [](const Result<Updated>&) {});
  test.store->update(
      record_key("a"),
      [&](const Found& current) {
        decided_on = current.value;
        return std::optional<Bytes>("3");
      },
      Durability::Fsync, [&](const Result<Updated>&) { done = true; });
  CHECK(decided_on == "2");
  REQUIRE(test.store->known(record_key("a")) != nullptr);
  CHECK(test.store->known(record_key("a"))->value == "1");
  REQUIRE(test.world.run_until([&] { return done; }, 1s));
  CHECK(test.store->known(record_key("a"))->value == "3");
}

TEST_CASE("journal: it is folded into the table, and does not grow without end") {
  StoreCase test(GENERATE(fake::inline_settings(), threaded_settings()));
  REQUIRE(test.store.options().memory_bytes.set(100'000).ok());
  test.store.reopen();
  for (int i = 0; i < 3000; ++i) {
    const Token token = static_cast<Token>(i % 500) * 0x9e3779b97f4a7c15ULL;
    REQUIRE(test.update(record_key("k" + std::to_string(i % 500), token),
                        put(Bytes(100, 'v') + std::to_string(i)))
                .ok());
  }
  CHECK(test.metric("parley_store_unfolded_bytes") < 90'000);
  CHECK(test.metric("parley_store_memory_bytes") < 105'000);
  const std::uint64_t commits = test.store->commits();
  CHECK(commits >= 3000);
  test.store.close();
  const auto rows =
      raw_sql(test.store.directory() + "/parley.db", "SELECT count(*), max(number) FROM journal");
  INFO(rows.at(0));
  CHECK(std::stoi(rows.at(0)) < 2000);
  CHECK(rows.at(0).ends_with("|" + std::to_string(commits)));
  test.store.open();
  CHECK(test.store->commits() == commits);
  CHECK(test.list_records({}, 1000)->size() == 500);
}

TEST_CASE("journal: it is trimmed as quickly as it is written (many commits for each fold)") {
  StoreCase test;
  REQUIRE(test.store.options().memory_bytes.set(20'000).ok());
  REQUIRE(test.store.options().group_most.set(1).ok());
  test.store.reopen();
  constexpr int kWriters = 200, kEach = 40;
  test.write_in_loops(kWriters, kEach);
  test.store.close();
  const auto rows = raw_sql(test.store.directory() + "/parley.db", "SELECT count(*) FROM journal");
  INFO(rows.at(0));
  CHECK(std::stoi(rows.at(0)) < kWriters * kEach / 4);
}

TEST_CASE("journal: a start leaves out what is folded (many starts in one round of the fold)") {
  StoreCase test;
  REQUIRE(test.store.options().memory_bytes.set(2'000'000).ok());
  constexpr int kLives = 12, kEach = 1500;
  for (int life = 0, done = 0; life < kLives; ++life) {
    test.store.reopen();
    CHECK(test.metric("parley_store_memory_bytes") < 1'700'000);
    for (int i = life * kEach; i < (life + 1) * kEach; ++i) {
      const Token token = static_cast<Token>(i) * 0x9e3779b97f4a7c15ULL;
      test.store->update(record_key("k" + std::to_string(i), token), put(Bytes(100, 'v')),
                         Durability::Fsync,
                         [&](const Result<Updated>& result) { done += result.ok() ? 1 : 0; });
      if (i % 50 == 49) REQUIRE(test.world.run_until([&] { return done == i + 1; }, 1s));
    }
    test.world.run_for(0ms);
  }
  test.store.reopen();
  CHECK(test.list_records({}, 100'000, 16_MiB)->size() == kLives * kEach);
}

TEST_CASE("journal: a start counts a record once (it is in the table too, in any keyspace)") {
  StoreCase test;
  const std::vector<KeyspaceNumber> keyspaces{kDefaultKeyspace, kDefaultKeyspace + 1};
  constexpr int kRecords = 6;
  const auto write = [&](int step, const Bytes& value) {
    for (const KeyspaceNumber keyspace : keyspaces) {
      for (int i = 0; i < kRecords; i += step) {
        REQUIRE(test.update({keyspace, nth(i).token, nth(i).key}, put(value)).ok());
      }
    }
    test.world.run_for(0ms);
  };
  test.use_the_table();
  write(1, "old");
  REQUIRE(test.store.options().memory_bytes.set(1_MiB).ok());
  test.store.reopen();
  write(2, "new");
  test.store.reopen();
  for (const KeyspaceNumber keyspace : keyspaces) {
    const auto sums = test.store->take_slot_digests(keyspace);
    REQUIRE(sums.size() == kRecords);
    for (int i = 0; i < kRecords; ++i) {
      const Bytes value = i % 2 == 0 ? "new" : "old";
      const RecordKey key{keyspace, nth(i).token, nth(i).key};
      CHECK(sums[static_cast<std::size_t>(i)].sum ==
            slot_term(key.token, key.key, record_digest(key.key, value)));
      CHECK(test.get(key)->value == value);
    }
  }
}

TEST_CASE("memory: records that wait for the table take the place of others") {
  StoreCase test;
  REQUIRE(test.store.options().memory_bytes.set(200'000).ok());
  test.store.reopen();
  std::uint64_t most = 0;
  for (int i = 0; i < 3000; ++i) {
    const Token token = static_cast<Token>(i) * 0x9e3779b97f4a7c15ULL;
    REQUIRE(test.update(record_key("k" + std::to_string(i), token), put(Bytes(100, 'v'))).ok());
    most = std::max(most, test.metric("parley_store_memory_bytes"));
  }
  CHECK(most > 150'000);
  CHECK(most < 250'000);
}

TEST_CASE("journal: rot in it is a damaged record, unless the table has the same") {
  StoreCase test;
  const bool folded = GENERATE(false, true);
  if (folded) test.use_the_table();
  REQUIRE(test.update(record_key("a"), put("value")).ok());
  test.store.close();
  const std::string path = test.store.directory() + "/parley.db";
  SECTION("a value") {
    raw_sql(path,
            "UPDATE journal SET entries=CAST(substr(entries, 1, length(entries)-1)||'!' AS BLOB)");
    test.store.open();
    CHECK(test.get(record_key("a"))->condition == (folded ? Condition::Sound : Condition::Damaged));
    const auto sums = test.store->take_slot_digests(kDefaultKeyspace);
    REQUIRE(sums.size() == (folded ? 1 : 0));
    if (folded) CHECK(sums[0].sum == slot_term(0, "a", record_digest("a", "value")));
    REQUIRE(test.update(record_key("a"), put("mended")).ok());
    test.store.reopen();
    CHECK(test.get(record_key("a"))->value == "mended");
  }
  SECTION("where an entry ends") {
    raw_sql(path, "UPDATE journal SET entries=CAST(x'00'||entries AS BLOB)");
    const auto opened = test.store.try_open();
    REQUIRE_FALSE(opened.ok());
    CHECK(opened.error().code == ErrorCode::Damaged);
    CHECK(opened.error().message.find("row 1 of the journal") != Bytes::npos);
  }
}

TEST_CASE("journal: a rotten key does not bring the older value back") {
  const bool older_is_folded = GENERATE(false, true);
  const bool value_rots_too = GENERATE(false, true);
  StoreCase test;
  if (older_is_folded) test.use_the_table();
  REQUIRE(test.update(record_key("a", 7), put("older")).ok());
  REQUIRE(test.update(record_key("b", 8), put("beside")).ok());
  REQUIRE(test.store.options().memory_bytes.set(1_MiB).ok());
  test.store.reopen();
  REQUIRE(test.update(record_key("a", 7), put("newer")).ok());
  test.store.close();
  const std::string rotten = value_rots_too ? "!!ewer" : "!newer";
  raw_sql(test.store.directory() + "/parley.db",
          "UPDATE journal SET entries=CAST(substr(entries, 1, 32)||'" + rotten +
              "' AS BLOB) WHERE number=3");
  test.store.open();
  const auto found = test.get(record_key("a", 7));
  CHECK(found->condition == (value_rots_too ? Condition::Damaged : Condition::Sound));
  CHECK(found->value == (value_rots_too ? "" : "newer"));
  CHECK(test.get(record_key("!", 7))->condition == Condition::Missing);
  CHECK(test.get(record_key("b", 8))->value == "beside");
}

TEST_CASE("journal: marks that are damaged, or beyond its end, hide no later write") {
  StoreCase test;
  test.use_the_table();
  REQUIRE(test.update(record_key("a"), put("folded")).ok());
  test.world.run_for(0ms);
  test.store.close();
  const std::string path = test.store.directory() + "/parley.db";
  REQUIRE(raw_sql(path, "SELECT name FROM named").size() == 1);
  const bool rots = GENERATE(false, true);
  if (!rots) raw_sql(path, "DELETE FROM journal");
  REQUIRE(test.store.options().memory_bytes.set(1_MiB).ok());
  test.store.open();
  REQUIRE(test.update(record_key("b"), put("later")).ok());
  test.store.close();
  // The mark of the first stretch.
  if (rots) raw_sql(path, "UPDATE named SET value=CAST(x'007f'||substr(value, 3) AS BLOB)");
  Lines lines;
  MetricRegistry metrics;
  REQUIRE(open_sqlite_store_with(fake::inline_settings(), test.store.directory(),
                                 test.store.options(), test.loop, Logger(lines, "storage"), metrics,
                                 nullptr)
              .ok());
  CHECK(std::ranges::count(lines.all, "warn store.fold_marks_damaged path=" + path) ==
        (rots ? 1 : 0));
  test.store.open();
  CHECK(test.get(record_key("a"))->value == "folded");
  CHECK(test.get(record_key("b"))->value == "later");
}

TEST_CASE("journal: a file of version 1 gets one when it is opened, and keeps what it has") {
  StoreCase test;
  test.use_the_table();
  REQUIRE(test.update(record_key("a"), put("value")).ok());
  test.store.close();
  const std::string path = test.store.directory() + "/parley.db";
  raw_sql(path,
          "DROP TABLE journal; DROP TABLE blobs; DELETE FROM named; PRAGMA user_version=65537");
  test.store.open();
  CHECK(test.store->commits() == 0);
  CHECK(test.get(record_key("a"))->value == "value");
  REQUIRE(test.update(record_key("a"), put("later")).ok());
  CHECK(test.store->commits() == 1);
  test.store.reopen();
  CHECK(test.get(record_key("a"))->value == "later");
  test.store.close();
  CHECK(raw_sql(path, "PRAGMA user_version") == std::vector<std::string>{"65539"});
}
