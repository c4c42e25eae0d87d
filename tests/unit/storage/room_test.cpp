// No room that SQLite does not call a full disk; and what waits is charged what it holds.
#include <sqlite3.h>
#include <sys/resource.h>

#include <csignal>

#include "storage/disk/ballast_file.h"
#include "storage/holding_decide.h"
#include "tests/disk_use.h"
#include "tests/fake/fault_vfs.h"
#include "tests/unit/storage/store_case.h"

using namespace parley;
using namespace parley::storage_test;
using storage::VfsCall;
using storage::VfsFile;
using storage::VfsVerdict;

namespace {

// Files of this process may not grow past so many bytes while this lives.
class FileLimit {
 public:
  explicit FileLimit(rlim_t most) {
    std::signal(SIGXFSZ, SIG_IGN);
    getrlimit(RLIMIT_FSIZE, &before_);
    const rlimit limit{most, before_.rlim_max};
    REQUIRE(setrlimit(RLIMIT_FSIZE, &limit) == 0);
  }
  ~FileLimit() { setrlimit(RLIMIT_FSIZE, &before_); }
  FileLimit(const FileLimit&) = delete;
  FileLimit& operator=(const FileLimit&) = delete;

 private:
  rlimit before_{};
};

SqliteSettings on(const fake::FaultVfs& vfs) {
  SqliteSettings settings;
  vfs.attach(settings);
  settings.threads = StoreThreads::Inline;
  return settings;
}

// The default VFS, but the index of a log has room only for its first 4,062 pages.
struct SmallIndexVfs : sqlite3_vfs {
  SmallIndexVfs() : sqlite3_vfs(*sqlite3_vfs_find(nullptr)) {
    zName = "small-index";
    xOpen = [](sqlite3_vfs*, const char* path, sqlite3_file* file, int flags, int* out) {
      static sqlite3_io_methods real, changed;
      sqlite3_vfs* const base = sqlite3_vfs_find(nullptr);
      const int code = base->xOpen(base, path, file, flags, out);
      if (code != SQLITE_OK || (flags & SQLITE_OPEN_MAIN_DB) == 0) return code;
      changed = real = *std::exchange(file->pMethods, &changed);
      changed.xShmMap = [](sqlite3_file* own, int region, int size, int grows, volatile void** to) {
        return region > 0 ? SQLITE_IOERR_SHMSIZE : real.xShmMap(own, region, size, grows, to);
      };
      return code;
    };
    sqlite3_vfs_register(this, 0);
  }
  ~SmallIndexVfs() { sqlite3_vfs_unregister(this); }
};

// In a copy as a crash leaves it: the log is neither checkpointed nor written on.
Bytes value_after_crash(StoreCase& test, const RecordKey& key) {
  const fake::TempDirectory copy;
  for (const char* name : {"/parley.db", "/parley.db-wal"}) {
    std::filesystem::copy_file(test.store.directory() + name, copy.path() + name);
  }
  MetricRegistry metrics;
  auto crashed = open_sqlite_store_with(fake::inline_settings(), copy.path(), {}, test.loop,
                                        Logger{}, metrics, nullptr);
  REQUIRE(crashed.ok());
  return test.wait<Found>([&](auto done) { (*crashed)->get(key, std::move(done)); })->value;
}

}  // namespace

TEST_CASE("no room: a file as large as it may be refuses writes, as a full disk does") {
  StoreCase test;
  REQUIRE(test.update(record_key("a"), put("before")).ok());
  {
    const FileLimit limit(1_MiB);
    const auto refused = test.update(record_key("b"), put(Bytes(2_MiB, 'x')));
    REQUIRE_FALSE(refused.ok());
    CHECK(refused.error().code == ErrorCode::DiskFull);
    CHECK(test.get(record_key("a"))->value == "before");
    test.world.run_for(150ms);
    CHECK(test.update(record_key("b"), put(Bytes(2_MiB, 'x'))).error().code == ErrorCode::DiskFull);
  }
  test.world.run_for(150ms);
  CHECK(test.update(record_key("b"), put("after")).ok());
  CHECK_FALSE(test.store.fatal().has_value());
  test.store.reopen();
  CHECK(test.get(record_key("a"))->value == "before");
  CHECK(test.get(record_key("b"))->value == "after");
}

TEST_CASE("no room: found when the log is synced, and what was refused never comes back") {
  fake::FaultVfs vfs;
  StoreCase test(on(vfs));
  REQUIRE(test.update(record_key("a"), put("before")).ok());
  vfs.inject({VfsFile::Wal, VfsCall::Sync, VfsVerdict::NoSpace, 1, 1});
  CHECK(test.update(record_key("a"), put("refused")).error().code == ErrorCode::DiskFull);
  CHECK(test.get(record_key("a"))->value == "before");
  REQUIRE_FALSE(test.store.fatal().has_value());
  SECTION("the next start") { CHECK(value_after_crash(test, record_key("a")) == "before"); }
  SECTION("the next write") {
    test.world.run_for(150ms);
    CHECK(test.update(record_key("a"), put("after")).ok());
    test.store.reopen();
    CHECK(test.get(record_key("a"))->value == "after");
  }
}

TEST_CASE("no room: found when the log's index grows, and what was refused never comes back") {
  SmallIndexVfs vfs;
  SqliteSettings settings = fake::inline_settings();
  settings.vfs = vfs.zName;
  settings.synchronous = Synchronous::Full;
  StoreCase test(settings);
  REQUIRE(test.store.options().checkpoint_pages.set(10'000).ok());
  test.store.reopen();
  char fill = 0;
  while (test.update(nth(0), put(Bytes(500_KiB, fill))).ok()) REQUIRE(++fill < 40);
  REQUIRE_FALSE(test.store.fatal().has_value());
  CHECK(value_after_crash(test, nth(0)).at(0) == fill - 1);
  test.world.run_for(150ms);
  CHECK(test.update(nth(0), put("after")).ok());
  CHECK(value_after_crash(test, nth(0)) == "after");
}

TEST_CASE("no room: a log that cannot be synced at all ends the store, unanswered") {
  fake::FaultVfs vfs;
  StoreCase test(on(vfs));
  vfs.inject({VfsFile::Wal, VfsCall::Sync, VfsVerdict::NoSpace});
  bool answered = false;
  test.store->update(record_key("a"), put("lost"), Durability::Fsync,
                     [&](const Result<Updated>&) { answered = true; });
  REQUIRE(test.world.run_until([&] { return test.store.fatal().has_value(); }, 1s));
  CHECK_FALSE(answered);
}

TEST_CASE("no room: a compaction that hits a quota leaves no file, and is tried again") {
  StoreCase test;
  for (int i = 0; i < 60; ++i) REQUIRE(test.update(nth(i), put(incompressible(100_KiB))).ok());
  test.world.run_for(30s);
  {
    const FileLimit limit(2_MiB);
    for (int i = 0; i < 30; ++i) REQUIRE(test.update(nth(i), put("small")).ok());
    test.world.run_for(8s);
    CHECK(test.metric("parley_store_compactions_total") == 0);
    CHECK(bytes_under(test.store.directory()) < 7_MiB);
    CHECK(test.update(nth(60), put("taken")).ok());
  }
  test.world.run_for(10s);
  CHECK(bytes_under(test.store.directory()) < 4_MiB);
  CHECK(test.get(nth(0))->value == "small");
  CHECK(test.get(nth(59))->value == incompressible(100_KiB));
}

// A flush may need more room than it gives back.
TEST_CASE("no room: a flush waits while the disk has no room for all of it") {
  std::uint64_t free_bytes = 100_MiB;
  SqliteSettings settings = fake::inline_settings();
  settings.free_bytes = [&](const std::string&) { return free_bytes; };
  StoreCase test(settings);
  REQUIRE(test.update(record_key("a"), put("1")).ok());
  REQUIRE(test.update(record_key("b"), put(Bytes(1_MiB, 'x'))).ok());
  const auto commit_with = [&](std::uint64_t free) {
    free_bytes = free;
    test.world.run_for(100ms);
    REQUIRE(test.put_named("name", std::to_string(free)).ok());
    test.world.run_for(0ms);
  };
  commit_with(5_MiB);
  CHECK(test.metric("parley_store_unfolded_bytes") > 0);
  CHECK(test.update(record_key("a"), EraseIf{record_digest("a", "1")}).error().code ==
        ErrorCode::DiskFull);
  commit_with(10_MiB);
  CHECK(test.metric("parley_store_unfolded_bytes") == 0);
}

TEST_CASE("no room: stores that share a disk flush while there is room for all their journals") {
  SqliteSettings settings = fake::inline_settings();
  settings.disk_sharers = GENERATE(1U, 8U);
  settings.free_bytes = [](const std::string&) { return std::uint64_t{74_MiB}; };
  StoreCase test(settings);
  REQUIRE(test.update(record_key("a"), put(incompressible(512_KiB))).ok());
  test.world.run_for(300ms);
  CHECK((test.metric("parley_store_unfolded_bytes") == 0) == (settings.disk_sharers == 8));
}

TEST_CASE("no room: a refused write starts the flush that makes room (nothing else is written)") {
  std::uint64_t capacity = 100_MiB;
  SqliteSettings settings = fake::inline_settings();
  settings.free_bytes = [&](const std::string& path) { return capacity - bytes_under(path); };
  StoreCase test(settings);
  for (char fill = 'a'; fill < 'h'; ++fill) {
    REQUIRE(test.update(record_key("a"), put(Bytes(256_KiB, fill))).ok());
  }
  capacity = bytes_under(test.store.directory()) + 63_MiB;
  test.world.run_for(100ms);
  CHECK(test.update(record_key("a"), put("refused")).error().code == ErrorCode::DiskFull);
  test.world.run_for(100ms);
  CHECK(test.update(record_key("a"), put("taken")).ok());
}

TEST_CASE("bounds: an update is charged what it makes of the record") {
  const bool in_memory = GENERATE(true, false);
  StoreCase test;
  REQUIRE(test.store.options().max_queued_bytes.set(1_MiB).ok());
  if (!in_memory) test.use_the_table();
  for (int i = 0; i < 10; ++i) {
    REQUIRE(test.update(record_key("k" + std::to_string(i)), put("v")).ok());
  }
  if (in_memory) test.store.reopen();
  test.world.run_for(0ms);
  int ok = 0, overloaded = 0;
  for (int i = 0; i < 10; ++i) {
    test.store->update(
        record_key("k" + std::to_string(i)),
        [](const Found&) { return std::optional<Bytes>(Bytes(300_KiB, 'x')); }, Durability::Fsync,
        [&](const Result<Updated>& result) { ++(result.ok() ? ok : overloaded); });
  }
  test.world.run_for(0ms);
  CHECK(ok == 4);
  CHECK(overloaded == 6);
}

TEST_CASE("bounds: after a large value small ones are charged what they hold") {
  StoreCase test;
  REQUIRE(test.store.options().max_queued_bytes.set(1_MiB).ok());
  test.store.reopen();
  const auto holding = [](std::size_t bytes) {
    return HoldingDecide([value = Bytes(bytes, 'x')](const Found&) { return std::optional(value); },
                         bytes);
  };
  REQUIRE(test.update(record_key("large"), holding(1_MiB)).ok());
  int ok = 0, overloaded = 0;
  const auto count = [&](const Result<Updated>& result) { ++(result.ok() ? ok : overloaded); };
  for (int i = 0; i < 500; ++i) {
    test.store->update(record_key("k" + std::to_string(i)), holding(100), Durability::Fsync, count);
  }
  test.world.run_for(0ms);
  CHECK(ok == 500);
  CHECK(overloaded == 0);

  ok = 0;
  for (int i = 0; i < 4; ++i) {
    test.store->update_hint(hint_key(1, "h" + std::to_string(i)), false, {1}, holding(250_KiB),
                            count);
  }
  test.world.run_for(0ms);
  CHECK(ok == 2);
  CHECK(overloaded == 2);
}

TEST_CASE_METHOD(StoreCase, "no room: a ballast over the limit on file sizes raises no signal") {
  store.close();
  storage::BallastFile file(store.settings(), store.directory());
  const FileLimit limit(64_MiB);
  std::signal(SIGXFSZ, SIG_DFL);
  CHECK_THROWS(file.resize(65_MiB));
  CHECK(file.bytes() == 0);
}
