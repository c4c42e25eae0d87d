#include "storage/flush/flush_plan.h"

#include <vector>

#include "base/random.h"
#include "tests/catch.h"

namespace parley::storage {
namespace {

constexpr std::uint64_t kPlannedMemory = 1_MiB;

// Flushes take no time.
struct PlannedStore {
  // Gives the number of flushes that it has caused.
  int write(RangeNumber range, std::uint64_t memory_bytes, std::uint64_t journal_bytes) {
    plan.journal().add(++commit, journal_bytes);
    auto at = std::ranges::find(ranges, range, &FlushPlan::Candidate::range);
    if (at == ranges.end()) at = ranges.insert(at, {range, 0, commit});
    at->bytes += memory_bytes;
    used += memory_bytes;
    return flush();
  }
  int flush() {
    int flushes = 0;
    for (; const auto next = plan.next(ranges, used); ++flushes) {
      plan.begun();
      const auto at = std::ranges::find(ranges, *next, &FlushPlan::Candidate::range);
      used -= at->bytes;
      ranges.erase(at);
      plan.journal().trim(ranges.empty() ? commit : ranges.front().first_commit - 1);
    }
    return flushes;
  }

  FlushPlan plan{kPlannedMemory, {}};
  std::vector<FlushPlan::Candidate> ranges;  // the oldest first
  std::uint64_t commit = 0, used = 0;
};

TEST_CASE("flush plan: flushes are large and spread out, and bound memory and journal") {
  constexpr int kWrites = 16'000;
  constexpr std::uint64_t kBytes = 1000;
  const bool are_keys_new = GENERATE(false, true);
  PlannedStore store;
  Random random(1);
  int flushes = 0, max_at_once = 0;
  std::uint64_t max_used = 0, max_journal = 0;
  store.write(0, 1, 1);  // a range that is never written again
  for (int i = 0; i < kWrites; ++i) {
    const int caused =
        store.write(1 + random.below(kRanges - 1), are_keys_new ? kBytes : 0, kBytes);
    flushes += caused;
    max_at_once = std::max(max_at_once, caused);
    max_used = std::max(max_used, store.used);
    max_journal = std::max(max_journal, store.plan.journal().bytes());
  }
  CHECK(max_used <= kPlannedMemory / 4 * 3);
  CHECK(max_journal <= 2 * kPlannedMemory);
  CHECK(max_at_once <= 6);
  CHECK(kWrites / flushes * static_cast<int>(kBytes) > 20'000);  // a 64th of memory is 16,384
}

TEST_CASE("flush plan: it flushes what was asked for, and then rests") {
  PlannedStore store;
  for (RangeNumber range = 0; range < 5; ++range) REQUIRE(store.write(range, 100, 100) == 0);
  store.plan.ask(3);
  CHECK(store.flush() == 1);
  store.plan.set_idle(true);
  store.plan.set_idle(false);
  CHECK(store.flush() == 0);
  GENERATE(false, true) ? store.plan.ask_all() : store.plan.set_idle(true);
  CHECK(store.write(3, 100, 100) == 4);
  CHECK(store.write(0, 100, 100) == 0);
}

TEST_CASE("flush plan: deletes are flushed once they free a quarter of their range") {
  PlannedStore store;
  store.write(7, 100, 100);
  store.ranges[0].run_bytes = 8_MiB;
  store.ranges[0].freed_bytes = 1_MiB;
  CHECK(store.flush() == 0);
  store.ranges[0].freed_bytes = 2_MiB;
  CHECK(store.flush() == 1);
}

}  // namespace
}  // namespace parley::storage
