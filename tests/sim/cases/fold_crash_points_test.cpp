// A file of format 1 is upgraded and then written by many writers at once, with the power cut
// before every write, truncation and sync. The keys lie all over the ring and need several slices,
// so cuts meet the fold amid a round. Batches take time, so commits come amid checkpoints.
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "storage/memtable/fold_marks.h"
#include "storage/sqlite/sqlite_settings.h"
#include "storage/sqlite/sqlite_statement.h"
#include "tests/catch.h"
#include "tests/fake/fake_world.h"
#include "tests/sim/world/sim_vfs.h"

namespace parley::sim {
namespace {

class BusyStore {
 public:
  // It begins with a closed file of format 1 that has some of the keys.
  explicit BusyStore(std::uint64_t seed) : disk_(Random(seed)) {
    vfs_.mount("/one", disk_);
    REQUIRE(options_.checkpoint_pages.set(100).ok());
    REQUIRE(options_.memory_bytes.set(0).ok());
    REQUIRE(open());
    work(kWriters);
    store_.reset();
    storage::Connection("/one/parley.db", SQLITE_OPEN_READWRITE, SimVfs::kName)
        .exec("DROP TABLE journal; DROP TABLE blobs; DELETE FROM named; PRAGMA user_version=1");
    // The journal then calls for a slice only when more records have changed than one takes.
    REQUIRE(options_.memory_bytes.set(1280_KiB).ok());
  }

  // Cuts the power before call number `cut`, or at the end if that is 0. Gives the number of calls.
  std::uint64_t run(std::uint64_t cut) {
    const std::uint64_t before = disk_.calls();
    disk_.add_fault([this, at = before + cut](DiskCall call, const auto&) {
      if (call != DiskCall::Read && disk_.calls() == at) disk_.power_cut();
      return DiskVerdict::Proceed;
    });
    if (open()) work(kWrites);
    disk_.faults.clear();
    disk_.power_cut();
    store_.reset();
    return disk_.calls() - before;
  }

  // After a new start, each key has its last acknowledged value or the one that was under way.
  void check() {
    REQUIRE(open());
    std::size_t right = 0;
    for (std::size_t key = 0; key < kKeyCount; ++key) {
      store_->get(record(key), [&, key](const Result<storage::Found>& found) {
        if (!found || found->condition == storage::Condition::Damaged) return;
        if (found->value == keys_[key].acked || found->value == keys_[key].under_way) ++right;
      });
    }
    world_.run_for(1s);
    REQUIRE(right == kKeyCount);
  }

  // As the stored marks have it.
  std::size_t stretch_of_fold() {
    store_.reset();
    const storage::Connection file("/one/parley.db", SQLITE_OPEN_READWRITE, SimVfs::kName);
    storage::Statement marks(file, "SELECT value FROM named");
    return marks.step() ? storage::FoldMarks::decode(marks.blob(0)).next : 0;
  }

 private:
  static constexpr std::size_t kKeyCount = 2000;
  static constexpr int kWriters = 64, kWrites = 8000;
  struct Key {
    Bytes acked;  // empty: erased, or never written
    std::optional<Bytes> under_way;
  };

  static storage::RecordKey record(std::size_t key) {
    return {storage::kDefaultKeyspace, key * 0x9e3779b97f4a7c15ULL, std::to_string(key)};
  }

  bool open() {
    storage::SqliteSettings settings;
    settings.vfs = SimVfs::kName;
    settings.threads = storage::StoreThreads::Inline;
    settings.batch_time = [this] { return random_.below(2) == 0 ? 1ms : 3ms; };
    settings.free_bytes = [](const std::string&) { return std::uint64_t{1} << 40; };
    settings.real_directory = false;
    auto opened = storage::open_sqlite_store_with(settings, "/one", options_, loop_, Logger{},
                                                  metrics_, nullptr);
    if (opened) store_ = std::move(*opened);
    return store_ != nullptr;
  }

  void work(int writes) {
    left_ = writes;
    for (int writer = 0; writer < kWriters; ++writer) write();
    world_.run_for(10s);
  }

  void write() {
    if (left_ == 0) return;
    --left_;
    std::size_t key = random_.below(kKeyCount);
    while (keys_[key].under_way) key = random_.below(kKeyCount);
    const Bytes value = random_.below(8) == 0 ? Bytes() : std::to_string(random_.next());
    keys_[key].under_way = value;
    store_->update(
        record(key), [value = value](const storage::Found&) { return std::optional(value); },
        storage::Durability::Fsync,
        [this, key, value = value](const Result<storage::Updated>& updated) {
          if (!updated) return;
          keys_[key] = {value, std::nullopt};
          write();
        });
  }

  fake::World world_{1};
  runtime::Loop& loop_ = world_.node("one").loop();
  SimVfs vfs_{1, [this] { return loop_.wall(); }};
  SimDisk disk_;
  Random random_{7};  // the same workload every time
  storage::StoreOptions options_;
  MetricRegistry metrics_;
  std::vector<Key> keys_{kKeyCount};
  int left_ = 0;
  std::unique_ptr<storage::Store> store_;
};

}  // namespace

TEST_CASE("disk: a power cut loses nothing (upgrade, group commits, a fold amid its round)",
          "[crash_points]") {
#if defined(PARLEY_SANITIZED)
  constexpr std::uint64_t kEvery = 23;  // such a build is twenty times slower
#else
  constexpr std::uint64_t kEvery = 1;
#endif
  const std::uint64_t calls = BusyStore(0).run(0);
  REQUIRE(calls > 300);
  std::set<std::size_t> stretches;
  for (std::uint64_t cut = 1; cut <= calls; cut += kEvery) {
    INFO("the power is cut before disk call " << cut << " of " << calls);
    BusyStore store(cut);
    store.run(cut);
    store.check();
    stretches.insert(store.stretch_of_fold());
  }
  CHECK(stretches.size() > 4);
}

}  // namespace parley::sim
