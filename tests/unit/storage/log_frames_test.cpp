#include "storage/sqlite/log_frames.h"

#include "storage/sqlite/sqlite_vfs_shim.h"
#include "tests/fake/fault_vfs.h"
#include "tests/unit/storage/store_case.h"

using namespace parley;
using namespace parley::storage_test;

namespace {

constexpr std::int64_t kPage = 4096, kHeader = 24;
const Bytes kSomePage(kPage, 'p');

std::int64_t frame_at(std::int64_t number) { return 32 + number * (kHeader + kPage); }
Bytes header(bool commits) {
  Bytes out(kHeader, '\0');
  out[7] = commits ? '\1' : '\0';
  return out;
}

// Counts the writes to the log that reach the file.
struct LogWrites final : VfsShim {
  LogWrites() : VfsShim("") {}
  void after(const VfsEvent& event, Duration) override {
    if (event.file == VfsFile::Wal && event.call == VfsCall::Write) ++count;
  }
  int count = 0;
};

}  // namespace

TEST_CASE("log frames: they are held until the page of the commit") {
  LogFrames frames(kPage);
  CHECK(frames.hold(frame_at(3), header(false)));
  CHECK(frames.hold(frame_at(3) + kHeader, kSomePage));
  CHECK_FALSE(frames.continues(frame_at(1)));
  REQUIRE(frames.continues(frame_at(4)));
  CHECK(frames.hold(frame_at(4), header(true)));
  CHECK_FALSE(frames.hold(frame_at(4) + kHeader, kSomePage));
  CHECK(frames.offset() == frame_at(3));
  CHECK(frames.bytes() == header(false) + kSomePage + header(true) + kSomePage);
}

TEST_CASE("log frames: nothing else is held") {
  LogFrames frames(kPage);
  SECTION("the header of the log") { CHECK_FALSE(frames.hold(0, Bytes(32, '\0'))); }
  SECTION("a page alone") { CHECK_FALSE(frames.hold(frame_at(2) + kHeader, kSomePage)); }
  SECTION("the rest of a page") { CHECK_FALSE(frames.hold(frame_at(2) - kHeader, header(false))); }
  SECTION("a header whose checksum is mended") {
    frames.note_read(frame_at(2));
    CHECK_FALSE(frames.hold(frame_at(2), header(true)));
  }
  SECTION("more than one call takes") {
    std::int64_t number = 0;
    for (bool held = true; held; ++number) {
      REQUIRE(frames.hold(frame_at(number), header(false)));
      held = frames.hold(frame_at(number) + kHeader, kSomePage);
      REQUIRE(frames.bytes().size() <= LogFrames::kBytesMost);
    }
    CHECK(number > 20);
  }
}

TEST_CASE("log frames: a commit is one write, and other connections see it (no sync follows)") {
  LogWrites vfs;
  SqliteSettings settings = fake::inline_settings();
  settings.vfs = vfs.name();
  StoreCase test(settings);
  REQUIRE(test.update(record_key("first"), put("v")).ok());
  vfs.count = 0;
  REQUIRE(test.update(record_key("k"), put(Bytes(50'000, 'v'))).ok());
  CHECK(vfs.count == 1);
  // Also a transaction that is larger than SQLite's cache.
  const std::size_t bytes = GENERATE(as<std::size_t>{}, 50'000, 12_MiB);
  const auto hint = test.update_hint(hint_key(1, "k"), false, {}, put(Bytes(bytes, 'h')));
  REQUIRE(hint.ok());
  CHECK(test.find_hints(record_key("k"))->at(0).digest == hint->digest);
}

TEST_CASE("log frames: a large commit is there whole or not at all (a write finds no room)") {
  fake::FaultVfs vfs;
  SqliteSettings settings = fake::inline_settings();
  vfs.attach(settings);
  StoreCase test(settings);
  REQUIRE(test.store.options().checkpoint_pages.set(1'000'000).ok());
  test.store.reopen();
  const Bytes value(12_MiB, 'v');  // SQLite writes pages before the commit, and some again
  const auto failing = GENERATE(as<std::uint64_t>{}, 1, 30, 105, 100'000);
  vfs.inject({VfsFile::Wal, VfsCall::Write, VfsVerdict::NoSpace, failing, 1});
  bool first_ok = false;
  test.store->put_named("n", value, [&first_ok](const Status& done) { first_ok = done.ok(); });
  const bool ok = test.put_named("n", value + "2").ok();
  CHECK(ok == (vfs.faults() == 0));
  CHECK(first_ok == ok);
  // As a kill leaves it.
  const fake::TempDirectory copy;
  for (const char* name : {"/parley.db", "/parley.db-wal"}) {
    std::filesystem::copy_file(test.store.directory() + name, copy.path() + name);
  }
  MetricRegistry metrics;
  const auto killed = open_sqlite_store_with(fake::inline_settings(), copy.path(), {}, test.loop,
                                             Logger{}, metrics, nullptr);
  REQUIRE(killed.ok());
  CHECK(((*killed)->named("n") == (ok ? std::optional(value + "2") : std::nullopt)));
}
