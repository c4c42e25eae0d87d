// The counts of a store with six times as much data as memory, and values of 1 kB that do not
// compress. Its keys lie in few ranges. With two, each is as large as on a node with 128 MiB.
#include <algorithm>

#include "tests/disk_use.h"
#include "tests/sim/cases/lone_store.h"

namespace parley::sim {
namespace {

class LargeStore : public LoneStore {
 public:
  static constexpr std::uint64_t kKeyCount = 25'000, kValueBytes = 1000;
  static constexpr std::uint64_t kLiveBytes = kKeyCount * kValueBytes;

  explicit LargeStore(std::uint64_t ranges) : LoneStore(1), ranges_(ranges) {
    REQUIRE(options.memory_bytes.set(4_MiB).ok());
    disk.add_fault([this](DiskCall call, const std::string&) {
      const bool frees = call == DiskCall::Delete || call == DiskCall::Truncate;
      if (frees) max_bytes = std::max(max_bytes, disk.bytes());
      return DiskVerdict::Proceed;
    });
  }
  ~LargeStore() { disk.faults.clear(); }

  // The last ranges have the highest thresholds.
  storage::RecordKey record(std::uint64_t number) const {
    const Token token = (63 - number % ranges_) << 58 | number * 0x9e3779b97f4a7c15ULL >> 6;
    return {storage::kDefaultKeyspace, token, std::to_string(number)};
  }

  // Each key once, and from then on any.
  void put_many(std::uint64_t count) {
    end_ += count;
    for (int writer = 0; writer < 64; ++writer) write();
    REQUIRE(world.run_until([this] { return acked_ == end_; }, 600s));
  }

  std::uint64_t max_bytes = 0;  // of all files together, just before any of them shrinks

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

  const std::uint64_t ranges_;
  std::uint64_t begun_ = 0, acked_ = 0, end_ = 0;
};

TEST_CASE("cost: puts, files, a start and cold gets stay within their bounds (beyond memory)") {
  constexpr std::uint64_t kKeyCount = LargeStore::kKeyCount, kLive = LargeStore::kLiveBytes;
  LargeStore one(2);
  SimDisk& disk = one.disk;
  REQUIRE(one.open());
  one.put_many(kKeyCount);
  CHECK(std::exchange(disk.bytes_written, 0) <= 9 * kLive);
  one.put_many(3 * kKeyCount);
  CHECK(disk.bytes_written <= 9 * (3 * kLive));
  CHECK(one.max_bytes <= 3 * kLive);

  disk.bytes_read_of_runs = 0;
  REQUIRE(one.open());
  CHECK(disk.bytes_read_of_runs <= kLive / 100);

  one.world.run_for(1s);  // for compactions that the start has begun
  disk.has_page_cache = false;
  disk.bytes_read = 0;
  std::uint64_t cold_gets = 0;
  for (std::uint64_t number = 0; number < kKeyCount; number += 5) {
    if (one.store->known(one.record(number)) != nullptr) continue;
    one.store->get(one.record(number), [&cold_gets](const auto& found) {
      if (found && found->condition == storage::Condition::Sound) ++cold_gets;
    });
  }
  one.world.run_for(1s);
  CHECK(cold_gets > kKeyCount / 8);
  CHECK(disk.bytes_read <= cold_gets * 4096 * 3 / 2);

  one.world.run_for(60s);
  CHECK(disk.bytes() <= 2 * kLive);
}

TEST_CASE("cost: files stay within their bounds however the keys are spread") {
  constexpr std::uint64_t kKeyCount = LargeStore::kKeyCount, kLive = LargeStore::kLiveBytes;
  const auto ranges = GENERATE(1U, 5U);
  CAPTURE(ranges);
  LargeStore one(ranges);
  REQUIRE(one.open());
  one.put_many(3 * kKeyCount);
  CHECK(one.max_bytes <= 3 * kLive);
  CHECK(one.disk.bytes_written <= 9 * (3 * kLive));
  for (int pause = 0; pause < 5; ++pause) {
    one.put_many(kKeyCount / 18);
    one.world.run_for(60s);
    CHECK(one.disk.bytes() <= 2 * kLive);
  }
}

TEST_CASE("cost: a start knows the totals of hints without reading them") {
  constexpr std::uint64_t kHints = 4000, kHintBytes = 1000;
  LargeStore one(2);
  REQUIRE(one.options.memory_bytes.set(2_MiB).ok());
  REQUIRE(one.open());
  const auto keep = [&one](std::uint64_t number, bool sole, std::size_t bytes) {
    const auto decide = [=](const auto&) { return incompressible(bytes, number); };
    one.store->update_hint({{}, one.record(number)}, sole, {7}, decide, [](const auto&) {});
  };
  for (std::uint64_t number = 0; number < kHints; ++number) keep(number, number < 100, kHintBytes);
  one.world.run_for(60s);
  keep(0, false, kHintBytes + 1);
  keep(100, true, kHintBytes + 1);
  one.world.run_for(1s);

  one.disk.bytes_read_of_runs = 0;
  REQUIRE(one.open());
  CHECK(one.disk.bytes_read_of_runs <= kHints * kHintBytes / 100 + 2 * 8_KiB);
  const storage::HintTotals totals = one.store->hint_totals().at({});
  CHECK(totals.hints == kHints);
  CHECK(totals.sole_hints == 101);
  CHECK(totals.bytes == kHints * kHintBytes + 2);
  CHECK(totals.oldest.millis == 7);
  CHECK(one.store->inventory().with_hints.contains(storage::kDefaultKeyspace));
}

}  // namespace
}  // namespace parley::sim
