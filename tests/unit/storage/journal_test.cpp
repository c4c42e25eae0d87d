// The journal: its entries, its length, and what a start makes of it.
#include "storage/journal_entry.h"
#include "tests/unit/storage/raw_database.h"
#include "tests/unit/storage/store_case.h"

using namespace parley;
using namespace parley::storage_test;

namespace {

Found sound(const Bytes& key, const Bytes& value) {
  return {Condition::Sound, value, record_digest(key, value)};
}

}  // namespace

TEST_CASE("journal entries: what was appended is taken again, and rot is told from an end") {
  ByteWriter out;
  const RecordKey key = record_key("key", 0x0102030405060708);
  const Version version(key, sound("key", "value")), gone(record_key("gone"), Found{});
  append_entry(out, version, {0x1122, 0x33});
  CHECK(to_hex(out.bytes()) ==
        "0100000008070605040302018e11112e79cf9fb10300008005000000"
        "221100000000000033000000e36551a0f91659ef6b657976616c7565");
  append_entry(out, gone, {});
  const Bytes bytes = out.take();
  CHECK(bytes.size() == entry_bytes(version) + entry_bytes(gone));

  ByteView in = bytes;
  const auto first = take_entry(in);
  CHECK(first->key == key);
  CHECK(first->found.value == "value");
  CHECK(first->replaced == Stored{0x1122, 0x33});
  const auto second = take_entry(in);
  CHECK(second->found.condition == Condition::Missing);
  CHECK(in.empty());

  for (std::size_t at = 0; at < entry_bytes(version); ++at) {
    Bytes rotten = bytes;
    rotten[at] = static_cast<char>(rotten[at] ^ 1);
    ByteView rest = rotten;
    const auto entry = take_entry(rest);
    if (at < 48) {
      CHECK_FALSE(entry.has_value());
    } else {
      CHECK(entry->found.condition == Condition::Damaged);
      CHECK(take_entry(rest)->key == record_key("gone"));
    }
  }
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

TEST_CASE("journal: it is flushed, and does not grow without end") {
  const bool has_threads = GENERATE(false, true);
  StoreCase test(has_threads ? threaded_settings() : fake::inline_settings());
  REQUIRE(test.store.options().memory_bytes.set(100'000).ok());
  test.store.reopen();
  const auto journal_bytes = [&] { return test.metric("parley_store_journal_bytes"); };
  std::uint64_t row_bytes = 0;
  for (int i = 0; i < 3000; ++i) {
    const Token token = static_cast<Token>(i % 500) * 0x9e3779b97f4a7c15ULL;
    REQUIRE(test.update(record_key("k" + std::to_string(i % 500), token),
                        put(Bytes(100, 'v') + std::to_string(i)))
                .ok());
    if (i == 0) row_bytes = journal_bytes();
  }
  // The thread that flushes may lag, since a journal of this size does not slow its writers.
  if (has_threads) CHECK(test.run_until([&] { return journal_bytes() < 2000 * row_bytes; }));
  CHECK(test.run_until([&] { return test.metric("parley_store_unfolded_bytes") < 80'000; }));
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

TEST_CASE("journal: it is trimmed as quickly as it is written (many commits for each flush)") {
  StoreCase test;
  REQUIRE(test.store.options().memory_bytes.set(20'000).ok());
  REQUIRE(test.store.options().max_commit_writes.set(1).ok());
  test.store.reopen();
  constexpr int kWriters = 200, kEach = 40;
  test.write_in_loops(kWriters, kEach);
  test.store.close();
  const auto rows = raw_sql(test.store.directory() + "/parley.db", "SELECT count(*) FROM journal");
  INFO(rows.at(0));
  CHECK(std::stoi(rows.at(0)) < kWriters * kEach / 4);
}

TEST_CASE("journal: a start leaves out what is flushed (many starts in one round of flushes)") {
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

TEST_CASE("journal: a start counts a record once (it is in a run too, in any keyspace)") {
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

TEST_CASE("memory: records that wait for their flush take the place of others") {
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

TEST_CASE("journal: rot in it is a damaged record, unless a run has the same") {
  StoreCase test;
  const bool flushed = GENERATE(false, true);
  if (flushed) test.use_the_table();
  REQUIRE(test.update(record_key("a"), put("value")).ok());
  test.store.close();
  const std::string path = test.store.directory() + "/parley.db";
  SECTION("a value") {
    raw_sql(path,
            "UPDATE journal SET entries=CAST(substr(entries, 1, length(entries)-1)||'!' AS BLOB)");
    test.store.open();
    CHECK(test.get(record_key("a"))->condition ==
          (flushed ? Condition::Sound : Condition::Damaged));
    const auto sums = test.store->take_slot_digests(kDefaultKeyspace);
    REQUIRE(sums.size() == (flushed ? 1 : 0));
    if (flushed) CHECK(sums[0].sum == slot_term(0, "a", record_digest("a", "value")));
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
  const bool older_is_flushed = GENERATE(false, true);
  const bool value_rots_too = GENERATE(false, true);
  StoreCase test;
  if (older_is_flushed) test.use_the_table();
  REQUIRE(test.update(record_key("a", 7), put("older")).ok());
  REQUIRE(test.update(record_key("b", 8), put("beside")).ok());
  REQUIRE(test.store.options().memory_bytes.set(1_MiB).ok());
  test.store.reopen();
  REQUIRE(test.update(record_key("a", 7), put("newer")).ok());
  test.store.close();
  const std::string rotten = value_rots_too ? "!!ewer" : "!newer";
  raw_sql(test.store.directory() + "/parley.db",
          "UPDATE journal SET entries=CAST(substr(entries, 1, 48)||'" + rotten +
              "' AS BLOB) WHERE number=3");
  test.store.open();
  const auto found = test.get(record_key("a", 7));
  CHECK(found->condition == (value_rots_too ? Condition::Damaged : Condition::Sound));
  CHECK(found->value == (value_rots_too ? "" : "newer"));
  CHECK(test.get(record_key("!", 7))->condition == Condition::Missing);
  CHECK(test.get(record_key("b", 8))->value == "beside");
}

TEST_CASE("journal: a key that cannot be restored leaves the sums right (it is written again)") {
  StoreCase test;
  REQUIRE(test.update(record_key("a"), put("older")).ok());
  REQUIRE(test.update(record_key("a"), put("newer")).ok());
  test.store.close();
  raw_sql(
      test.store.directory() + "/parley.db",
      "UPDATE journal SET entries=CAST(substr(entries, 1, 48)||'!older' AS BLOB) WHERE number=1");
  test.store.open();
  CHECK(test.store->take_slot_digests(kDefaultKeyspace).at(0).sum ==
        slot_term(0, "a", record_digest("a", "newer")));
}

TEST_CASE("journal: marks beyond its end hide no later write") {
  StoreCase test;
  test.use_the_table();
  REQUIRE(test.update(record_key("a"), put("flushed")).ok());
  test.store.close();
  raw_sql(test.store.directory() + "/parley.db", "DELETE FROM journal");
  REQUIRE(test.store.options().memory_bytes.set(1_MiB).ok());
  test.store.open();
  REQUIRE(test.update(record_key("b"), put("later")).ok());
  test.store.reopen();
  CHECK(test.get(record_key("a"))->value == "flushed");
  CHECK(test.get(record_key("b"))->value == "later");
}
