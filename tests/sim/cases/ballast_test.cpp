// The way out of a disk that the store has not filled by itself. Each range is far larger than what
// is left of the reserve.
#include "storage/holding_decide.h"
#include "storage/salvage/salvage.h"
#include "tests/disk_use.h"
#include "tests/sim/cases/lone_store.h"

namespace parley::sim {
namespace {

struct BallastedStore : LoneStore {
  static constexpr std::uint64_t kReserve = 2_MiB, kValueBytes = 16_KiB, kRecords = 480;
  static constexpr std::uint64_t kDeleted = kRecords / 4;

  BallastedStore() : LoneStore(1) {
    REQUIRE(options.min_free_bytes.set(kReserve).ok());
    REQUIRE(options.checkpoint_pages.set(100).ok());
  }
  void load() {
    REQUIRE(open());
    for (std::uint64_t number = 0; number < kRecords; ++number) REQUIRE(write(number));
    world.run_for(30s);
  }
  storage::RecordKey record(std::uint64_t number) const {
    return {storage::kDefaultKeyspace, number % ranges << 58, std::to_string(number)};
  }
  bool write(std::uint64_t number) {
    const Bytes value = incompressible(kValueBytes, number);
    return answer<storage::Updated>([&](auto done) { put(record(number), value, done); }).ok();
  }
  void fill_disk(std::uint64_t more = 64_KiB) {
    disk.capacity = disk.bytes() + kReserve / 8 + more;
    world.run_for(100ms);
  }
  // Gives the bytes that this has freed.
  std::int64_t delete_from(std::uint64_t first) {
    const std::uint64_t before = store->bytes_on_disk();
    std::uint64_t deleted = 0;
    for (std::uint64_t number = first; number < first + kDeleted; ++number) {
      const auto decide = [](const storage::Found&) { return Bytes("tombstone"); };
      store->update(record(number), storage::HoldingDecide(decide, 0).with_reserve(),
                    storage::Durability::Fsync, [&](const auto& done) { deleted += done.ok(); });
    }
    world.run_for(30s);
    CHECK(deleted == kDeleted);
    return static_cast<std::int64_t>(before - store->bytes_on_disk());
  }
  void check_way_out(std::uint64_t first = 0) {
    CHECK(delete_from(first) > std::int64_t{kDeleted * kValueBytes * 3 / 4});
  }
  std::uint64_t ballast() { return disk.bytes() - store->bytes_on_disk(); }

  std::uint64_t ranges = 4;
};

TEST_CASE_METHOD(BallastedStore, "ballast: deletes free a disk that others fill again and again") {
  load();
  for (std::uint64_t round = 0; round < 3; ++round) {
    CAPTURE(round);
    if (round == 2) disk.power_cut();
    if (round == 2) REQUIRE(open());
    fill_disk();
    if (round == 1) REQUIRE(open());
    CHECK_FALSE(write(kRecords));
    check_way_out(round * kDeleted);
  }
  CHECK(get(record(kRecords - 1))->value == incompressible(kValueBytes, kRecords - 1));
}

TEST_CASE_METHOD(BallastedStore,
                 "ballast: it also has room for the puts that a flush takes along") {
  load();
  for (std::uint64_t number = 0; number < kDeleted; ++number) REQUIRE(write(kRecords + number));
  world.run_for(2s);
  fill_disk(450_KiB);  // the next checkpoint needs most of that
  delete_from(0);
  check_way_out(kDeleted);
}

TEST_CASE_METHOD(BallastedStore, "ballast: it covers all data in one range once room is short") {
  ranges = 1;
  load();
  CHECK(disk.bytes() <= 2 * kRecords * kValueBytes);
  disk.capacity = disk.bytes() + 8_MiB;
  world.run_for(2s);
  fill_disk();
  check_way_out();
}

TEST_CASE_METHOD(BallastedStore,
                 "ballast: deletes make room within a quota that puts have used up") {
  has_quota = true;
  REQUIRE(options.memory_bytes.set(512_KiB).ok());
  load();
  disk.capacity = disk.bytes() + 1_MiB;
  std::uint64_t next = kRecords;
  for (int pause = 0; pause < 5; ++pause, world.run_for(3s)) {
    while (write(next)) ++next;
  }
  CHECK(store->room().is_full());
  SECTION("keys are deleted") {
    check_way_out();
    check_way_out(kDeleted);
  }
  SECTION("the quota is raised") { disk.capacity += 100_MiB; }
  world.run_for(2s);
  CHECK(write(next));
}

TEST_CASE_METHOD(BallastedStore, "ballast: it takes no room from writes, and may be lost") {
  disk.capacity = 64_MiB;
  load();
  const std::uint64_t held = ballast(), room = store->room().free_bytes;
  CHECK(held >= kRecords * kValueBytes / ranges);
  disk.remove("parley.ballast");
  const auto fault = disk.add_fault([](DiskCall, const std::string& file) {
    return file == "parley.ballast" ? DiskVerdict::IoError : DiskVerdict::Proceed;
  });
  REQUIRE(open());
  world.run_for(30s);
  CHECK(ballast() == 0);
  CHECK(store->room().free_bytes == room);
  disk.faults.erase(fault);
  world.run_for(90s);
  CHECK(ballast() + 64_KiB >= held);
}

TEST_CASE_METHOD(BallastedStore, "ballast: a store whose ranges fit into the reserve has none") {
  REQUIRE(options.min_free_bytes.set(64_MiB).ok());
  load();
  CHECK_FALSE(disk.exists("parley.ballast"));
}

TEST_CASE_METHOD(BallastedStore, "ballast: a salvage may use its room") {
  load();
  store.reset();
  const std::string run = "runs/" + disk.list_folder("runs").front();
  disk.truncate(*disk.open(run, false), 400_KiB);
  fill_disk();
  REQUIRE_FALSE(open());
  CHECK(
      storage::salvage_directory({"/one", disk_settings()}, *failure, 0, [](auto&, auto&) {}).ok());
  CHECK(open());
}

}  // namespace
}  // namespace parley::sim
