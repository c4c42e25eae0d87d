#include "storage/changes/change_logs.h"

#include <filesystem>

#include "storage/salvage/salvage.h"
#include "tests/fake/fault_vfs.h"
#include "tests/unit/storage/raw_database.h"
#include "tests/unit/storage/store_case.h"

namespace parley::storage_test {
namespace {

struct LoggingStore : StoreCase {
  using StoreCase::StoreCase;
  ChangeLogs& logs() { return *store->change_logs(); }
  LogCursor end() { return logs().end(kDefaultKeyspace).value_or(LogCursor{}); }
  std::string file() const { return store.directory() + "/parley.db"; }

  Status keep_log(std::uint64_t max_bytes) {
    WantedLogs wanted{{}, ++seed, true};
    if (max_bytes > 0) wanted.max_bytes[kDefaultKeyspace] = max_bytes;
    for (;;) {
      const auto more = wait<bool>([&](const auto& done) { logs().configure(wanted, done); });
      if (!more) return more.error();
      if (!*more) return Done{};
    }
  }
  void write(const Bytes& key) { REQUIRE(update(record_key(key), put(std::to_string(++seed)))); }
  void write_many(int count) {
    for (int i = 0; i < count; ++i) {
      store->update(record_key(Bytes(90, 'k') + std::to_string(i)), put("a long value"),
                    Durability::Fsync, [](const auto&) {});
    }
    write("last");
  }
  LogPage page(LogCursor from, const Bytes& prefix = {}) {
    return *wait<LogPage>(
        [&](const auto& done) { logs().list(kDefaultKeyspace, from, prefix, done); });
  }
  std::string keys(LogCursor from, const Bytes& prefix = {}) {
    std::string all;
    for (LogPage one{.next = from}; !one.is_last;) {
      one = page(one.next, prefix);
      if (one.is_lost) return "lost";
      for (const LogEntry& entry : one.entries) all += entry.key + " ";
    }
    return all;
  }
  std::uint64_t seed = 0;
};

TEST_CASE("change log: it has the writes of its keyspace, and goes on after a restart", "[feed]") {
  LoggingStore test(GENERATE(false, true) ? threaded_settings() : fake::inline_settings());
  REQUIRE(test.keep_log(1_MiB));
  CHECK(test.keys({}).empty());
  test.write("a");
  const LogCursor after_a = test.end();
  REQUIRE(test.update(record_key("a"), keep()));
  REQUIRE(test.update(record_key("a"), put("")));
  REQUIRE(test.update({2, 0, "other"}, put("v")));
  REQUIRE(test.update_hint(hint_key(2, "hint"), false, {1}, put("v")));
  test.store.reopen();
  const Bytes long_key(64_KiB, 'l');
  test.write(long_key);
  test.write("b");
  CHECK(test.keys({}) == "a " + long_key + " b ");
  CHECK(test.keys(after_a, "b") == "b ");
  CHECK(test.keys(after_a, "a").empty());
}

TEST_CASE("change log: pages are bounded, and go on after any entry", "[feed]") {
  LoggingStore test;
  REQUIRE(test.keep_log(1_MiB));
  test.write_many(1000);
  const LogPage first = test.page({});
  CHECK_FALSE(first.is_last);
  for (std::size_t i = 0; i < 20; ++i)
    CHECK(test.page(first.entries.at(i).next).entries.at(0).key == first.entries.at(i + 1).key);
  CHECK_FALSE(test.page({}, "none").is_last);
  CHECK(std::ranges::count(test.keys({}), ' ') == 1001);
}

TEST_CASE("change log: it stays within its size, and leaves no rows when it is off", "[feed]") {
  LoggingStore test;
  const auto stored_bytes = [&test] {
    test.store.close();
    const auto rows = raw_sql(test.file(), "SELECT total(length(bytes)) FROM changes");
    test.store.open();
    return std::stoul(rows.at(0));
  };
  REQUIRE(test.keep_log(256_KiB));
  const LogCursor start = test.end();
  test.write_many(5000);
  CHECK(test.keys(start) == "lost");
  CHECK(test.keys({}) == "lost");
  CHECK(stored_bytes() > 200_KiB);
  CHECK(stored_bytes() <= 256_KiB);
  const LogCursor late = test.end();
  test.write("x");
  REQUIRE(test.keep_log(4_KiB));
  CHECK(stored_bytes() <= 4_KiB);
  CHECK(test.keys(late) == "x ");
  REQUIRE(test.keep_log(0));
  test.write("y");
  CHECK(stored_bytes() == 0);
}

TEST_CASE("change log: a gap is told as lost", "[feed]") {
  LoggingStore test;
  test.write("before");
  REQUIRE(test.keep_log(1_MiB));
  LogCursor from = test.end();
  for (const char* key : {"a", "b"}) test.write(key);
  REQUIRE(test.keys(from) == "a b ");
  test.store.close();
  SECTION("records are older than the log") { from = {}; }
  SECTION("a row or the head has rotted") {
    raw_sql(test.file(), GENERATE("UPDATE changes SET digest=7 WHERE start=1",
                                  "DELETE FROM changes WHERE start BETWEEN 2 AND 999",
                                  "UPDATE changes SET digest=7 WHERE start>999"));
  }
  SECTION("the file was copied without its log") {
    const auto copied = compact_directory({test.store.directory(), test.store.settings()});
    CHECK(copied->records == 3);
  }
  SECTION("a restored disk has reached the same offset") {
    std::filesystem::copy_file(test.file(), test.file() + ".old");
    test.store.open();
    test.write("x");
    from = test.end();
    test.store.close();
    std::filesystem::rename(test.file() + ".old", test.file());
  }
  test.store.open();
  REQUIRE(test.keep_log(1_MiB));
  for (const char* key : {"c", "d"}) test.write(key);
  CHECK(test.keys(from) == "lost");
}

TEST_CASE("change log: it is rolled back with its commit (full disk)", "[feed]") {
  fake::FaultVfs vfs;
  SqliteSettings settings = fake::inline_settings();
  vfs.attach(settings);
  LoggingStore test(settings);
  const auto fails = [&](const auto& attempt) {
    vfs.inject({VfsFile::Wal, VfsCall::Write, VfsVerdict::NoSpace});
    CHECK(attempt().error().code == ErrorCode::DiskFull);
    vfs.heal();
    test.world.run_for(2s);
  };
  fails([&] { return test.keep_log(1_MiB); });
  REQUIRE(test.keep_log(1_MiB));
  test.write("a");
  fails([&] { return test.update(record_key("refused"), put("v")); });
  test.write("b");
  CHECK(test.keys({}) == "a b ");
}

TEST_CASE("bounds: gets, updates and log listings share the read queue (whichever comes first)") {
  LoggingStore test;
  test.store.settings().glances = false;
  test.use_the_table();
  REQUIRE(test.keep_log(1_MiB));
  for (int i = 0; i < 24; ++i) REQUIRE(test.update(nth(i), put("old")));
  test.write("last");  // which the journal brings back into memory
  REQUIRE(test.store.options().max_queued_reads.set(16).ok());
  test.store.reopen();
  const int first = GENERATE(0, 1, 2);
  const auto kind_of = [first](int i) { return (first + i / 8) % 3; };
  int ok = 0, overloaded = 0;
  const auto count = [&](const auto& result) {
    if (result.ok()) ++ok;
    if (!result.ok() && result.error().code == ErrorCode::Overloaded) ++overloaded;
  };
  for (int i = 0; i < 24; ++i) {
    if (kind_of(i) == 0) test.store->update(nth(i), put("new"), Durability::Fsync, count);
    if (kind_of(i) == 1) test.store->get(nth(i), count);
    if (kind_of(i) == 2) test.logs().list(kDefaultKeyspace, {}, {}, count);
  }
  REQUIRE(test.metric("parley_store_read_queue") == 16);
  CHECK(ok + overloaded == 0);
  test.world.run_for(0ms);
  CHECK(ok == 16);
  CHECK(overloaded == 8);
  for (int i = 0; i < 24; ++i)
    CHECK(test.get(nth(i))->value == (i < 16 && kind_of(i) == 0 ? "new" : "old"));
}

TEST_CASE("bounds: more hints are dropped than the read queue holds") {
  StoreCase test;
  test.store.settings().glances = false;
  test.use_the_table();
  for (int i = 0; i < 40; ++i)
    REQUIRE(test.update_hint(hint_key(1, std::to_string(i)), false, test.loop.wall(), put("v")));
  REQUIRE(test.store.options().max_queued_reads.set(16).ok());
  test.store.reopen();
  const auto dropped = test.drop_hints({});
  REQUIRE(dropped);
  CHECK(*dropped == 40);
}

}  // namespace
}  // namespace parley::storage_test
