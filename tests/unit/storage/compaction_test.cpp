// Compactions in a store whose keys all have one token.
#include "storage/run/run.h"
#include "tests/disk_use.h"
#include "tests/unit/storage/store_case.h"

using namespace parley;
using namespace parley::storage_test;

namespace {

void check_labels(const std::string& directory) {
  RunFiles files({}, directory, 1_MiB);
  std::vector<RunLabel> labels;
  for (const RunName& name : files.list()) labels.push_back(Run::open(files, name)->head().label);
  std::ranges::sort(labels, {}, &RunLabel::last_commit);
  for (std::size_t i = 0; i < labels.size(); ++i) {
    REQUIRE(labels[i].is_oldest == (i == 0));
    if (i > 0) REQUIRE(labels[i].first_commit == labels[i - 1].last_commit + 1);
  }
}

}  // namespace

TEST_CASE("compaction: labels follow each other (all entries vanish, and flushes come meanwhile)") {
  SqliteSettings settings = fake::inline_settings();
  Random random(1);
  settings.batch_time = [&] { return Duration(1ms) * static_cast<int>(random.below(4)); };
  settings.run_sizes = {.merged_runs = 2, .step_entries = 1};
  StoreCase test(settings);
  test.use_the_table();
  if (GENERATE(false, true)) REQUIRE(test.update(nth(1), put(incompressible(100_KiB))).ok());
  for (int round = 0; round < 40; ++round) {
    for (auto left = 1 + random.below(6); left > 0; --left) {
      REQUIRE(test.update(nth(0), put(Bytes(random.below(2), 'v'))).ok());
      test.await_flush();
    }
    test.world.run_for(1s);
    check_labels(test.store.directory());
  }
}

TEST_CASE("compaction: the newest state of each key stays (merges overlap, and are cut short)") {
  const bool has_threads = GENERATE(false, true);
  SqliteSettings settings = fake::inline_settings();
  if (has_threads) settings.threads = StoreThreads::Real;
  settings.batch_time = [] { return Duration(1ms); };
  settings.run_sizes = {.merged_runs = 3, .step_entries = 1};
  StoreCase test(settings);
  REQUIRE(test.store.options().memory_bytes.set(0).ok());
  Random random(3);
  std::map<Bytes, Bytes> expected;
  std::uint64_t max_running = 0;
  for (int life = 0; life < 4; ++life) {
    test.store.reopen();
    for (int i = 0; i < 100; ++i) {
      const Bytes key = std::to_string(random.below(120));
      expected[key] = random.below(4) == 0 ? Bytes() : incompressible(1000, random.next());
      bool is_done = false;
      test.store->update(record_key(key), put(expected[key]), Durability::Fsync,
                         [&](const Result<Updated>& done) { is_done = done.ok(); });
      const auto ended = [&] { return is_done; };
      REQUIRE(
          (has_threads ? test.world.run_real_until(ended, 30s) : test.world.run_until(ended, 30s)));
      max_running = std::max(max_running, test.metric("parley_store_compactions_running"));
    }
  }
  if (!has_threads) CHECK(max_running == 2);
  test.store.settings() = fake::inline_settings();
  test.store.reopen();
  for (const auto& [key, value] : expected) CHECK(test.get(record_key(key))->value == value);
  test.world.run_for(1s);
  CHECK(test.metric("parley_store_runs") < 15);
  CHECK(bytes_under(test.store.directory() + "/runs") < 450_KiB);
}
