#include <filesystem>
#include <fstream>
#include <sstream>

#include "tests/disk_use.h"
#include "tests/unit/storage/store_case.h"

using namespace parley;
using namespace parley::storage_test;

namespace {

// Eight ranges with a run each. Nothing is in memory.
struct ScrubbedStore : StoreCase, RecordObserver {
  static constexpr int kRecords = 64;
  static RecordKey key(int i) { return nth(i / 8 * 256 + i % 8); }
  static Bytes value(int i) { return incompressible(6000, static_cast<std::uint64_t>(i)); }

  ScrubbedStore() {
    store.settings().run_sizes = {.block_entries = 1, .segment_blocks = 2};
    store.reopen();
    for (int i = 0; i < kRecords; ++i) REQUIRE(update(key(i), put(value(i))).ok());
    REQUIRE(store.options().memory_bytes.set(0).ok());
    restart(1000s);
    REQUIRE(update(nth(10'000), put("starts the flushes")).ok());
    world.run_for(0ms);
  }
  void restart(Duration interval) {
    REQUIRE(store.options().scrub_interval.set(interval).ok());
    store.reopen();
    store->observe(this);
  }
  void record_changed(KeyspaceNumber, Token, ByteView, std::uint64_t, std::uint64_t) override {}
  void damage_met(const RecordKey& one) override { damaged.insert(one.key); }

  // Gives the file.
  std::filesystem::path rot(int i) {
    for (const auto& run : std::filesystem::directory_iterator(store.directory() + "/runs")) {
      std::fstream file(run.path(), std::ios::in | std::ios::out | std::ios::binary);
      const auto at = (std::ostringstream() << file.rdbuf()).str().find(value(i).substr(3000, 8));
      if (at == Bytes::npos) continue;
      file.seekp(static_cast<std::streamoff>(at)) << "rot";
      return run.path();
    }
    FAIL("no run has the value");
    return {};
  }
  std::uint64_t scrubbed() { return metric("parley_store_scrubbed_bytes_total"); }

  std::set<Bytes> damaged;
};

}  // namespace

TEST_CASE_METHOD(ScrubbedStore, "scrub: it reads all runs once in the interval, evenly") {
  world.run_for(249s);
  CHECK(scrubbed() == 0);
  world.run_for(500s);
  const auto half = scrubbed();
  world.run_for(495s);
  CHECK(scrubbed() >= kRecords * 6000);
  CHECK(half > scrubbed() * 4 / 10);
  CHECK(half < scrubbed() * 6 / 10);
  CHECK(metric("parley_store_scrub_passes_total") == 0);
  world.run_for(10s);
  CHECK(metric("parley_store_scrub_passes_total") == 1);
}

TEST_CASE_METHOD(ScrubbedStore, "scrub: it is quiet after a start, and when switched off") {
  restart(604800s);
  world.run_for(590s);
  CHECK(scrubbed() == 0);
  restart(0s);
  world.run_for(5000s);
  CHECK(scrubbed() == 0);
}

TEST_CASE_METHOD(ScrubbedStore, "scrub: it gets everywhere although no life lasts for a pass") {
  for (int i = 7; i < kRecords; i += 8) rot(i);
  for (int life = 0; life < 5; ++life) {
    restart(1000s);
    world.run_for(550s);
  }
  CHECK(damaged.size() == 8);
}

TEST_CASE_METHOD(ScrubbedStore, "scrub: rot is found once, and leaves the disk") {
  const bool is_shadowed = GENERATE(false, true);
  CAPTURE(is_shadowed);
  if (is_shadowed) REQUIRE(update(key(20), put("newer")).ok());
  world.run_for(0ms);
  const auto file = rot(20);
  world.run_for(3500s);
  CHECK(metric("parley_store_scrub_damaged_total") == 1);
  CHECK_FALSE(std::filesystem::exists(file));
  CHECK(metric("parley_store_damaged_total") == (is_shadowed ? 0 : 1));
  restart(0s);
  CHECK(get(key(20))->condition == (is_shadowed ? Condition::Sound : Condition::Damaged));
  CHECK(get(key(21))->value == value(21));
}

TEST_CASE_METHOD(ScrubbedStore,
                 "scrub: a bad key file has its range compacted, and costs nothing") {
  REQUIRE(update(key(20), put("newer")).ok());
  world.run_for(0ms);
  std::filesystem::path keys;
  for (const auto& file : std::filesystem::directory_iterator(store.directory() + "/runs")) {
    if (file.path().extension() == ".keys") keys = file;
  }
  REQUIRE_FALSE(keys.empty());
  const std::string how = GENERATE("sound", "lost", "rotten");
  CAPTURE(how);
  if (how == "lost") std::filesystem::remove(keys);
  if (how == "rotten") std::fstream(keys).seekp(4096 + 40 + 16) << "rot";
  restart(1000s);
  world.run_for(1300s);
  CHECK(std::filesystem::exists(keys) == (how == "sound"));
  CHECK(std::filesystem::exists(keys.replace_extension(".db")) == (how == "sound"));
  CHECK(get(key(20))->value == "newer");
}

TEST_CASE_METHOD(ScrubbedStore, "scrub: a lost run ends the store, which names it") {
  const auto file = rot(20);
  std::filesystem::remove(file);
  world.run_for(1300s);
  REQUIRE(store.fatal());
  CHECK(store.fatal()->code == ErrorCode::Damaged);
  CHECK(store.fatal()->message.find(file.filename()) != std::string::npos);
}
