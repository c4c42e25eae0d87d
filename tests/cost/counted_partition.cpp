// What a store's puts, gets and pages cost in a partition of some size. It prints the pages of runs
// that each kind reads. Under callgrind with --instr-atstart=no, each kind is a part of the output.
//
//   counted_partition ROWS MEMORY_MIB warm|cold appended|shuffled
#include <valgrind/callgrind.h>

#include <cstdio>
#include <cstdlib>
#include <numeric>

#include "base/partitioner.h"
#include "tests/disk_use.h"
#include "tests/fake/fake_world.h"
#include "tests/fake/temp_store.h"

namespace parley::cost {
namespace {

constexpr std::size_t kRequests = 50, kPageRows = 50, kValueBytes = 150;

class Partition {
 public:
  Partition(std::size_t rows, std::size_t memory_bytes, bool is_cold, bool is_shuffled)
      : rows_(rows) {
    reopen(memory_bytes);
    std::vector<std::size_t> order(rows);
    std::iota(order.begin(), order.end(), 0);
    Random random(1);
    for (std::size_t i = 0; i < rows; ++i) {
      if (is_shuffled) std::swap(order[i], order[i + random.below(rows - i)]);
      put(order[i]);
      if (waiting_ == 1000) await();
    }
    await();
    world_.run_for(1s);
    if (!is_cold) return;
    reopen(0);
    reopen(memory_bytes);
  }

  void count_all() {
    const auto all = storage::KeyInterval::of_tokens(storage::kDefaultKeyspace, token_, token_);
    const auto spread = [this](std::size_t i) { return i * (rows_ - kPageRows) / kRequests; };
    // Reading the partition twice caches its indexes, and lets seeks have their compactions.
    for (int pass = 0; pass < 2; ++pass, world_.run_for(1s)) {
      std::printf("runs %.0f\n", metric("store_runs"));
      for (std::size_t at = 0; at + kPageRows < rows_; at += kPageRows, await())
        scan({row(at), all.last}, false);
    }
    std::printf("runs %.0f\n", metric("store_runs"));
    count("latest", [&](std::size_t) { scan(all, true); });
    count("forward", [&](std::size_t i) { scan({row(spread(i)), all.last}, false); });
    count("backward", [&](std::size_t i) { scan({all.after, row(spread(i) + kPageRows)}, true); });
    count("get", [&](std::size_t i) { get(spread(i)); });
    count("overwrite", [&](std::size_t i) { put(spread(i) + kPageRows); });
    count("append", [&](std::size_t i) { put(rows_ + i); });
  }

 private:
  void count(const char* name, const std::function<void(std::size_t)>& request) {
    const double before = metric("store_run_read_bytes_total");
    CALLGRIND_START_INSTRUMENTATION;
    for (std::size_t i = 0; i < kRequests; ++i, await()) request(i);
    CALLGRIND_STOP_INSTRUMENTATION;
    CALLGRIND_DUMP_STATS_AT(name);
    std::printf("%s %.2f\n", name,
                (metric("store_run_read_bytes_total") - before) / 4096 / kRequests);
  }

  storage::RecordKey row(std::size_t number) const {
    return {storage::kDefaultKeyspace, token_, "ann/" + std::to_string(1'900'000'000'000 + number)};
  }
  void put(std::size_t number) {
    ++waiting_;
    const auto decide = [this](const auto&) { return incompressible(kValueBytes, ++writes_); };
    store_->update(row(number), decide, storage::Durability::Fsync,
                   [this](const auto& updated) { answered(updated.ok()); });
  }
  void get(std::size_t number) {
    ++waiting_;
    store_->get(row(number), [this](const auto& found) { answered(found->digest != 0); });
  }
  void scan(const storage::KeyInterval& interval, bool is_backward) {
    ++waiting_;
    const auto done = [this](const auto& page) { answered(page->size() == kPageRows); };
    using Mode = storage::RecordScan::Mode;
    store_->scan({interval, kPageRows, 1_MiB, {}, is_backward ? Mode::Backward : Mode::Forward},
                 done);
  }
  void answered(bool is_right) {
    PARLEY_CHECK(is_right);
    --waiting_;
  }
  void await() {
    PARLEY_CHECK(world_.run_until([this] { return waiting_ == 0; }, 60s));
  }
  void reopen(std::size_t memory_bytes) {
    PARLEY_CHECK(store_.options().memory_bytes.set(memory_bytes).ok());
    store_.reopen();
    world_.run_for(1s);
  }
  double metric(const char* name) { return store_.metrics().total(name).value(); }

  const std::size_t rows_;
  const Token token_ = kWholeKeys.token_of("ann");
  std::size_t waiting_ = 0, writes_ = 0;
  fake::World world_;
  fake::TempStore store_{world_.node("127.0.0.1").loop()};
};

}  // namespace
}  // namespace parley::cost

// NOLINTNEXTLINE(bugprone-exception-escape): an unexpected one shall end the program
int main(int argc, char** argv) {
  const std::vector<std::string> words(argv, argv + argc);
  const auto rows = argc == 5 ? std::strtoul(argv[1], nullptr, 10) : 0;
  if (rows < 100 || (words[3] != "warm" && words[3] != "cold") ||
      (words[4] != "appended" && words[4] != "shuffled")) {
    std::fputs("counted_partition ROWS (from 100) MEMORY_MIB warm|cold appended|shuffled\n",
               stderr);
    return 2;
  }
  const auto memory_bytes = std::strtoul(argv[2], nullptr, 10) << 20;
  parley::cost::Partition(rows, memory_bytes, words[3] == "cold", words[4] == "shuffled")
      .count_all();
  return 0;
}
