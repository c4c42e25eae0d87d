// The counts of a store with six times as much data as memory, and values of 1 kB that do not
// compress. Its keys lie in two ranges, so each range is as large as on a node with 128 MiB.
#include <algorithm>

#include "tests/sim/cases/lone_store.h"

namespace parley::sim {
namespace {

class LargeStore : public LoneStore {
 public:
  static constexpr std::uint64_t kKeyCount = 25'000, kValueBytes = 1000;
  static constexpr std::uint64_t kLiveBytes = kKeyCount * kValueBytes;

  LargeStore() : LoneStore(1) { REQUIRE(options.memory_bytes.set(4_MiB).ok()); }

  static storage::RecordKey record(std::uint64_t number) {
    return {storage::kDefaultKeyspace, number * 0x9e3779b97f4a7c15ULL >> 5, std::to_string(number)};
  }

  // Each key once, and from then on any.
  void put_many(std::uint64_t count) {
    end_ += count;
    for (int writer = 0; writer < 64; ++writer) write();
    for (const Instant limit = world.now() + 600s; acked_ < end_ && world.now() < limit;) {
      const std::uint64_t before = store->bytes_on_disk();
      world.run_for(50ms);
      max_bytes = std::max(max_bytes, std::min(before, store->bytes_on_disk()));
    }
    REQUIRE(acked_ == end_);
  }

  // Of the files, without the second copy that a compaction makes of its range. Two such copies are
  // all of the data here, but a 32nd of a node's.
  std::uint64_t max_bytes = 0;

 private:
  void write() {
    if (begun_ == end_) return;
    ByteWriter value(kValueBytes);
    for (std::uint64_t i = 0; i < kValueBytes / 8; ++i) value.number(random.next());
    const std::uint64_t number = ++begun_ <= kKeyCount ? begun_ - 1 : random.below(kKeyCount);
    put(record(number), value.take(), [this](const auto& updated) {
      if (updated) ++acked_;
      write();
    });
  }

  std::uint64_t begun_ = 0, acked_ = 0, end_ = 0;
};

TEST_CASE("cost: puts, files, a start and cold gets stay within their bounds (beyond memory)") {
  constexpr std::uint64_t kKeyCount = LargeStore::kKeyCount, kLive = LargeStore::kLiveBytes;
  LargeStore one;
  SimDisk& disk = one.disk;
  REQUIRE(one.open());
  one.put_many(kKeyCount);
  CHECK(std::exchange(disk.bytes_written, 0) <= 9 * kLive);
  one.put_many(3 * kKeyCount);
  CHECK(disk.bytes_written <= 9 * (3 * kLive));
  CHECK(one.max_bytes + kLive / 32 <= 3 * kLive);

  disk.bytes_read_of_runs = 0;
  REQUIRE(one.open());
  CHECK(disk.bytes_read_of_runs <= kLive / 100);

  one.world.run_for(1s);  // for compactions that the start has begun
  disk.bytes_read = 0;
  std::uint64_t cold_gets = 0;
  for (std::uint64_t number = 0; number < kKeyCount; number += 5) {
    if (one.store->known(LargeStore::record(number)) != nullptr) continue;
    one.store->get(LargeStore::record(number), [&cold_gets](const auto& found) {
      if (found && found->condition == storage::Condition::Sound) ++cold_gets;
    });
  }
  one.world.run_for(1s);
  CHECK(cold_gets > kKeyCount / 8);
  CHECK(disk.bytes_read <= cold_gets * 4096 * 3 / 2);

  one.world.run_for(60s);
  CHECK(disk.bytes() <= 2 * kLive);
}

}  // namespace
}  // namespace parley::sim
