// A store that fills its disk by itself, and who may use the reserve.
#include <filesystem>

#include "storage/holding_decide.h"
#include "tests/disk_use.h"
#include "tests/unit/storage/raw_database.h"
#include "tests/unit/storage/store_case.h"

using namespace parley;
using namespace parley::storage_test;

namespace {

struct OnSmallDisk : StoreCase {
  OnSmallDisk() {
    store.settings().free_bytes = [this](const std::string& directory) {
      const std::uint64_t free = capacity - std::min(capacity, bytes_under(directory));
      min_free = std::min(min_free, free);
      return free;
    };
    store.reopen();
  }
  ~OnSmallDisk() { store.close(); }

  // How many of these records were written. No time passes, as if the disk were very quick.
  int write(int first, int count, std::size_t bytes, Purpose purpose = Purpose::Write) {
    int taken = 0;
    for (int i = first; i < first + count; ++i) {
      const Bytes key = std::to_string(i);
      const std::uint64_t hash = record_digest(key, "");
      store->update(record_key(key, has_one_token ? 7 : hash),
                    HoldingDecide(put(incompressible(bytes, hash)), bytes).with_purpose(purpose),
                    Durability::Fsync, [&](const Result<Updated>& done) { taken += done ? 1 : 0; });
      if (i % 64 == 63) world.run_for(0ms);
    }
    world.run_for(0ms);
    return taken;
  }

  std::uint64_t capacity = 96_MiB, min_free = UINT64_MAX;
  bool has_one_token = false;
};

}  // namespace

TEST_CASE_METHOD(OnSmallDisk, "reserve: writes leave it free, and deletes make room for more") {
  const std::size_t bytes = GENERATE(as<std::size_t>{}, 600, 3000, 1_MiB);
  const bool can_shrink = GENERATE(true, false);
  CAPTURE(bytes, can_shrink);
  if (!can_shrink) {
    store.close();
    raw_sql(store.directory() + "/parley.db", "PRAGMA auto_vacuum=NONE; VACUUM");
    store.open();
  }
  const int step = static_cast<int>(4_MiB / bytes);
  int tried = 0, taken = 0;
  for (; tried < 12 * step; tried += step) taken += write(tried, step, bytes);
  CHECK(taken > 4 * step);
  CHECK(store->room().is_full());
  CHECK(metric("parley_store_unfolded_bytes") == 0);
  CHECK(min_free > 56_MiB);
  CHECK(write(0, tried, 40, Purpose::Delete) == tried);
  CHECK(store->room().free_bytes > 4_MiB);
  CHECK(write(tried, step / 4, bytes) == step / 4);
}

TEST_CASE_METHOD(OnSmallDisk, "reserve: deletes make room for a flush that lacks it") {
  capacity = 4096_MiB;
  REQUIRE(write(0, 30, 1_MiB) == 30);
  world.run_for(30s);
  REQUIRE(write(30, 16, 1_MiB) == 16);
  store.reopen();
  capacity = store->bytes_on_disk() + 12_MiB;
  world.run_for(1s);
  REQUIRE(metric("parley_store_unfolded_bytes") > 10_MiB);
  CHECK(write(0, 30, 40, Purpose::Delete) == 30);
  world.run_for(30s);
  CHECK(metric("parley_store_unfolded_bytes") == 0);
}

TEST_CASE_METHOD(OnSmallDisk, "reserve: the more an update helps, the more of it it may use") {
  REQUIRE(write(0, 2, 100) == 2);
  capacity = GENERATE(70_MiB, 40_MiB, 20_MiB, 10_MiB, 0_MiB);
  CAPTURE(capacity);
  world.run_for(100ms);
  CHECK((write(2, 1, 100) == 1) == (capacity > 64_MiB));
  CHECK((write(3, 1, 100, Purpose::Copy) == 1) == (capacity > 64_MiB));
  CHECK((write(4, 1, 100, Purpose::Urgent) == 1) == (capacity > 32_MiB));
  CHECK((write(5, 1, 100, Purpose::Delete) == 1) == (capacity > 16_MiB));
  CHECK((store->undone() == 0) == (capacity > 16_MiB));
  CHECK((write(0, 1, 99, Purpose::Copy) == 1) == (capacity > 8_MiB));
  CHECK(write(1, 1, 100, Purpose::Copy) == 1);  // it changes nothing
}

TEST_CASE_METHOD(OnSmallDisk, "reserve: a burst is refused before it outgrows the disk") {
  CHECK(write(0, 60, 1_MiB) < 16);
  CHECK(min_free > 56_MiB);
}

TEST_CASE_METHOD(OnSmallDisk, "reserve: copies are still taken when a burst of writes is not") {
  const Purpose purpose = GENERATE(Purpose::Write, Purpose::Copy);
  CHECK((write(0, 14, 1_MiB, purpose) == 14) == (purpose == Purpose::Copy));
}

TEST_CASE_METHOD(OnSmallDisk, "reserve: deletes free a disk on which the flush does not fit") {
  capacity = 1024_MiB;
  world.run_for(100ms);
  for (int i = 0; i < 30; ++i) REQUIRE(write(i, 1, 1_MiB) == 1);
  capacity = store->bytes_on_disk() + 12_MiB;
  store.reopen();
  CHECK(write(30, 1, 1) == 0);
  REQUIRE(metric("parley_store_unfolded_bytes") > 12_MiB);
  CHECK(write(0, 30, 40, Purpose::Delete) == 30);
  world.run_for(30s);
  CHECK(store->bytes_on_disk() < 1_MiB);
}

TEST_CASE_METHOD(OnSmallDisk, "reserve: a few deletes make room (a tiny disk, or only one range)") {
  has_one_token = GENERATE(true, false);
  const std::size_t tombstone = GENERATE(0U, 40U);  // cleanup and truncation leave none
  CAPTURE(has_one_token, tombstone);
  capacity = 16_MiB;
  REQUIRE(store.options().min_free_bytes.set(2_MiB).ok());
  store.reopen();
  int written = 0;
  for (int pauses = 0; pauses < 3; ++pauses, world.run_for(20s)) {
    while (write(written, 1, 30'000) == 1) ++written;
  }
  CHECK(written > (has_one_token ? 180 : 360));
  const auto room = store->room().free_bytes;
  CHECK(write(0, 40, tombstone, Purpose::Delete) == 40);
  world.run_for(20s);
  CHECK(store->room().free_bytes > room + 500_KiB);
  CHECK(write(written, 4, 30'000) == 4);
  CHECK(min_free >= 128_KiB);
}

TEST_CASE_METHOD(OnSmallDisk, "reserve: the room of a deleted ballast does not count twice") {
  has_one_token = true;
  capacity = 1024_MiB;
  world.run_for(100ms);
  REQUIRE(write(0, 10, 1_MiB) == 10);
  world.run_for(30s);
  const auto room = store->room().free_bytes;
  REQUIRE(std::filesystem::remove(store.directory() + "/parley.ballast"));
  REQUIRE(write(10, 1, 40) == 1);
  world.run_for(3s);
  CHECK(store->room().free_bytes < room + 1_MiB);
}

TEST_CASE_METHOD(OnSmallDisk, "reserve: a range is compacted once its rest fits (no ballast)") {
  has_one_token = true;
  capacity = 1024_MiB;
  world.run_for(100ms);
  REQUIRE(write(0, 20, 1_MiB) == 20);
  world.run_for(30s);
  capacity = store->bytes_on_disk() + 12_MiB;
  store.close();
  // As in a sparse copy.
  std::filesystem::resize_file(store.directory() + "/parley.ballast", 0);
  std::filesystem::resize_file(store.directory() + "/parley.ballast", 15_MiB);
  store.open();
  world.run_for(1s);
  CHECK(write(0, 5, 40, Purpose::Delete) == 5);
  world.run_for(30s);
  CHECK(store->bytes_on_disk() > 20_MiB);
  SECTION("more is deleted") { CHECK(write(5, 10, 40, Purpose::Delete) == 10); }
  SECTION("other files are removed") { capacity += 12_MiB; }
  world.run_for(30s);
  CHECK(store->bytes_on_disk() < 16_MiB);
  CHECK(min_free >= 4_MiB);
}
