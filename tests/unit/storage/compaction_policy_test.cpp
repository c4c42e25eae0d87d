// The policy's costs are measured on a model in which a run is a share of its range's keys.
#include "storage/compaction/compaction_policy.h"

#include <array>
#include <cmath>

#include "base/random.h"
#include "storage/compaction/write_rate.h"
#include "tests/catch.h"

using namespace parley;
using namespace parley::storage;

namespace {

using Reason = Compaction::Reason;
constexpr DiskBudget kRoomyDisk{.reserve = 64_MiB, .free = std::int64_t{1} << 60};

RunShape new_keys(std::uint64_t bytes) { return {bytes, bytes, static_cast<std::int64_t>(bytes)}; }
RunShape overwrites(std::uint64_t bytes) { return {bytes, bytes, 0}; }
RunShape deletes(std::uint64_t bytes) {
  return {16_KiB, 1_KiB, -static_cast<std::int64_t>(bytes), true};
}

// Eight of the ranges, with all kinds of thresholds, under puts of 1 kB to keys drawn evenly.
class CompactionModel {
 public:
  struct Costs {
    double written = 0;                     // as a multiple of the bytes that were put
    double peak_files = 0, idle_files = 0;  // of the live data
    std::size_t max_runs = 0;
  };

  // Digests leave half of the memory to the memtable, and a flush takes twice the average range.
  CompactionModel(double data, double memory)
      : range_bytes_(data / kRanges), flush_bytes_(0.9 * memory / kRanges) {}

  Costs put(double times, bool are_new) {
    Costs costs;
    written_ = 0;
    const auto flushes = static_cast<std::size_t>(times * range_bytes_ / flush_bytes_);
    std::vector<double> files(flushes);
    for (std::size_t at = 0; at < kModelled; ++at) {
      range_ = at * 9;
      shapes_.assign(kRanges, {{new_keys(static_cast<std::uint64_t>(range_bytes_))}});
      std::vector<RunShape>& runs = shapes_[range_].runs = runs_[at];
      for (double& sum : files) {
        const double bytes = flush_bytes_ * (0.9 + static_cast<double>(random_.below(200)) / 1000);
        add(bytes, are_new ? bytes : 0);
        costs.max_runs = std::max(costs.max_runs, runs.size());
        sum += files_over_data();
        compact(false);
      }
      compact(true);
      costs.idle_files += files_over_data();
      runs_[at] = runs;
    }
    // With the journal, and the new files of two compactions.
    costs.peak_files = std::ranges::max(files) + 2.5 * flush_bytes_ / range_bytes_ + 3. / kRanges;
    costs.written = kJournal + written_ / kModelled / flush_bytes_ / static_cast<double>(flushes);
    return costs;
  }

 private:
  static constexpr std::size_t kModelled = 8;
  static constexpr double kJournal = 2.7, kRun = 1.4;  // bytes written for each byte of a put

  double files_over_data() const {
    return static_cast<double>(shapes_[range_].sum(&RunShape::file_bytes)) / range_bytes_ /
           kModelled;
  }
  void add(double bytes, double live) {
    const double file = kRun * bytes + RangeShape::kFileOverhead;
    auto& runs = shapes_[range_].runs;
    runs.insert(runs.begin(), {static_cast<std::uint64_t>(file), static_cast<std::uint64_t>(bytes),
                               static_cast<std::int64_t>(live)});
    written_ += file;
  }
  void compact(bool is_idle) {
    auto& runs = shapes_[range_].runs;
    while (const auto next =
               CompactionPolicy{shapes_, {}, kRoomyDisk, 2, 0, is_idle}.choose().next) {
      double under = static_cast<double>(shapes_[range_].live_bytes()), live = 0, untouched = 1;
      for (std::size_t i = 0; i < next->runs; ++i, runs.erase(runs.begin())) {
        const auto added = static_cast<double>(runs[0].live_bytes);
        live += added;
        under -= added;
        if (under > 0) untouched *= 1 - (static_cast<double>(runs[0].bytes) - added) / under;
      }
      add(live + under * (1 - untouched), live);
    }
  }

  const double range_bytes_, flush_bytes_;
  Random random_{1};
  std::array<std::vector<RunShape>, kModelled> runs_;
  std::vector<RangeShape> shapes_;
  std::size_t range_ = 0;  // at hand; the others rest
  double written_ = 0;
};

struct ChoosingCase {
  CompactionPolicy policy() const { return {ranges, running, disk, 2, 0, is_idle}; }
  std::optional<Compaction> begin() {
    const auto next = policy().choose().next;
    if (next) running.push_back(*next);
    return next;
  }
  void flush(RangeNumber range, std::size_t count, const RunShape& run) {
    ranges[range].runs.insert(ranges[range].runs.begin(), count, run);
    for (Compaction& one : running) one.newer_runs += one.range == range ? count : 0;
  }

  std::vector<RangeShape> ranges{kRanges};
  std::vector<Compaction> running;
  DiskBudget disk = kRoomyDisk;
  bool is_idle = false;
};

}  // namespace

TEST_CASE("compaction policy: puts write at most 9 times their bytes, and grow slowly with data") {
  CompactionModel small(800_MiB, 20_MiB), tenfold(8000_MiB, 20_MiB), terabyte(1e12, 4096_MiB),
      starved(1e12, 128_MiB);
  for (const bool are_new : {true, false}) {
    CAPTURE(are_new);
    const auto written = [are_new](CompactionModel& model, std::size_t max_runs) {
      const auto costs = model.put(are_new ? 1 : 2, are_new);
      CHECK(costs.peak_files <= 3);
      CHECK(costs.idle_files <= 2);
      CHECK(costs.max_runs <= max_runs);
      return costs.written;
    };
    const double first = written(small, 20);
    CHECK(first <= 9);
    CHECK(written(tenfold, 30) <= first * 4 / 3);
    CHECK(written(terabyte, 30) <= 9);
    CHECK(written(starved, 30) <= 12);
  }
}

TEST_CASE_METHOD(ChoosingCase, "compaction policy: runs are few whatever the sizes of flushes") {
  const bool shrinks = GENERATE(true, false);
  Random random(7);
  ranges.resize(1);
  auto& runs = ranges[0].runs;
  for (int i = 0; i < 2000; ++i) {
    const double exponent = shrinks ? i % 100 : static_cast<double>(random.below(100));
    flush(0, 1, new_keys(static_cast<std::uint64_t>(1e12 * std::pow(0.8, exponent))));
    REQUIRE(compaction_debt(runs.size()) == 0);
    while (const auto next = policy().choose().next) {
      runs.erase(runs.begin(), runs.begin() + static_cast<std::ptrdiff_t>(next->runs));
      flush(0, 1, new_keys(next->read_bytes));
    }
  }
}

TEST_CASE_METHOD(ChoosingCase, "compaction policy: small merges go on beside a large one") {
  ranges[0].runs = ranges[1].runs = {overwrites(16000_MiB), new_keys(16000_MiB)};
  REQUIRE(begin().value().range == 0);
  CHECK_FALSE(begin());
  const RangeNumber range = GENERATE(0U, 1U, 2U);
  flush(range, 10, new_keys(100_MiB));
  const Compaction small = begin().value();
  CHECK(small.range == range);
  CHECK(small.runs == 10);
  flush(3, 10, new_keys(1_MiB));
  CHECK_FALSE(begin());
  running.erase(running.begin());
  ranges[0].runs.resize(range == 0 ? 10 : 0);
  // The next large one does not wait for the small one, unless it needs its runs.
  CHECK(begin().value().range == (range == 1 ? 3 : 1));
}

TEST_CASE_METHOD(ChoosingCase, "compaction policy: less garbage stays when idle or short of room") {
  const auto [free, idle, kept, merged] = GENERATE(
      table<std::int64_t, bool, std::uint64_t, std::uint64_t>({{1'000'000, false, 400, 420},
                                                               {1'000'000, true, 190, 210},
                                                               {1200, false, 100, 120},
                                                               {1070, false, 3, 5}}));
  is_idle = idle;
  disk.free = free << 20;
  disk.compaction = {0, 1000_MiB, 16_MiB};
  for (RangeNumber range = 1; range < kRanges && free > 1200; ++range)
    flush(range, 1, new_keys(1000_MiB));
  ranges[0].runs = {deletes(kept << 20), new_keys(1000_MiB)};
  CHECK_FALSE(begin());
  ranges[0].runs[0] = deletes(merged << 20);
  CHECK(begin().value().reason == Reason::Garbage);
}

TEST_CASE_METHOD(ChoosingCase, "compaction policy: the copy of a large range counts as its files") {
  ranges[63].runs = {overwrites(500_MiB), new_keys(1000_MiB)};
  CHECK_FALSE(begin());
  flush(63, 1, overwrites(100_MiB));
  REQUIRE(begin());
  CHECK(policy().choose().debt == 0);
  const bool are_deletes = GENERATE(true, false);
  flush(63, 1, are_deletes ? deletes(500_MiB) : overwrites(200_MiB));
  const double debt = policy().choose().debt;
  CHECK((are_deletes ? debt < 0.001 : debt > 0.5 && debt < 1));
}

TEST_CASE_METHOD(ChoosingCase, "compaction policy: a merge needs room only for what is live") {
  disk.free = 20_MiB;
  ranges[0].runs = {deletes(500_MiB), new_keys(1000_MiB)};
  CHECK_FALSE(begin());
  CHECK(policy().choose().lacks_room.value().needed_bytes >= 500_MiB);
  flush(0, 1, deletes(490_MiB));
  CHECK(begin().value().runs == 3);
}

TEST_CASE_METHOD(ChoosingCase, "compaction policy: writers wait only for merges that can be made") {
  flush(0, kStopRuns, new_keys(10_MiB));
  CHECK(policy().choose().debt == 1);
  disk.free = 20_MiB;
  CHECK(policy().choose().debt == 0);
}

TEST_CASE_METHOD(ChoosingCase, "compaction policy: a merge takes no room from writers") {
  const auto room = [this](std::uint64_t new_file, std::uint64_t discarded) {
    disk.free = static_cast<std::int64_t>(1500_MiB - new_file);
    CompactionPolicy now = policy();
    now.discarded_bytes = discarded;
    disk.compaction = now.room_to_keep(0);
    return disk.room();
  };
  ranges[0].runs = {overwrites(1000_MiB), new_keys(1000_MiB)};
  const std::int64_t before = room(0, 0);
  CHECK(before > 0);
  CHECK(before < std::int64_t{436_MiB});
  REQUIRE(begin());
  running[0].written_bytes = 900_MiB;
  CHECK(room(900_MiB, 0) == before);
  running.clear();
  ranges[0].runs = {new_keys(1000_MiB)};
  CHECK(room(1000_MiB, 2000_MiB) >= before);
}

TEST_CASE_METHOD(ChoosingCase, "compaction policy: deletes leave the room of the next merge") {
  disk.free = 1006_MiB;
  ranges[0].runs = {deletes(100_MiB), new_keys(300_MiB)};
  ranges[1].runs = {deletes(50_MiB), new_keys(1000_MiB)};
  disk.compaction = policy().room_to_keep(0);
  REQUIRE(begin().value().range == 0);
  CHECK(disk.may_shrink());
  disk.compaction = policy().room_to_keep(policy().choose().waiting_bytes);
  CHECK_FALSE(disk.may_shrink());
}
