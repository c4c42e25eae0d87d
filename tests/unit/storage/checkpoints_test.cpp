// Checkpoints beside commits, on a disk that takes its time to sync the database.
#include <atomic>
#include <filesystem>

#include "storage/sqlite/sqlite_vfs_shim.h"
#include "tests/unit/storage/store_case.h"

using namespace parley;
using namespace parley::storage_test;

namespace {

// Once it is armed, the next sync of the database waits until it is let go.
class HoldingVfs final : public VfsShim {
 public:
  HoldingVfs() : VfsShim("") {}

  void arm() { state_ = State::Armed; }
  bool holds() const { return state_ == State::Holding; }
  void let_go(VfsVerdict verdict) {
    verdict_ = verdict;
    state_ = State::Open;
    state_.notify_all();
  }

  VfsVerdict before(const VfsEvent& event) override {
    if (event.file != VfsFile::Database || event.call != VfsCall::Sync) return VfsVerdict::Proceed;
    State armed = State::Armed;
    if (!state_.compare_exchange_strong(armed, State::Holding)) return VfsVerdict::Proceed;
    state_.wait(State::Holding);
    return verdict_;
  }

 private:
  enum class State { Open, Armed, Holding };
  std::atomic<State> state_{State::Open};
  std::atomic<VfsVerdict> verdict_{VfsVerdict::Proceed};
};

struct HeldCheckpoint {
  HeldCheckpoint() : disk(settings()) {
    REQUIRE(disk.store.options().checkpoint_pages.set(100).ok());
    REQUIRE(disk.store.options().memory_bytes.set(100'000).ok());
    disk.store.reopen();
    vfs.arm();
  }
  ~HeldCheckpoint() { vfs.let_go(VfsVerdict::Proceed); }  // also if the test fails

  SqliteSettings settings() const {
    SqliteSettings out = threaded_settings();
    out.vfs = vfs.name();
    return out;
  }
  void write(int records) {
    for (; records > 0; --records) REQUIRE(disk.update(nth(written++), put(value)).ok());
  }
  void write_until_held() {
    // A little more than the most pages at which the copier is called.
    while (!vfs.holds() && log_bytes() < 120 * 4096) write(1);
    REQUIRE(disk.world.run_real_until([&] { return vfs.holds(); }, 10s));
  }
  std::uintmax_t log_bytes() {
    return std::filesystem::file_size(disk.store.directory() + "/parley.db-wal");
  }

  HoldingVfs vfs;
  StoreCase disk;
  const Bytes value = Bytes(2000, 'v');
  int written = 0;
};

}  // namespace

TEST_CASE_METHOD(HeldCheckpoint, "checkpoints: commits do not wait for the copier") {
  write_until_held();
  write(40);
  CHECK(disk.metric("parley_store_checkpoints_total") == 0);
  vfs.let_go(VfsVerdict::Proceed);
  // No further write is needed for the checkpoint to end.
  CHECK(disk.run_until([&] { return disk.metric("parley_store_checkpoints_total") > 0; }));
}

TEST_CASE_METHOD(HeldCheckpoint, "checkpoints: memory stays bounded behind a copier that hangs") {
  write_until_held();
  write(1200);
  CHECK(disk.run_until([&] { return disk.metric("parley_store_unfolded_bytes") <= 75'000; }));
}

TEST_CASE_METHOD(HeldCheckpoint,
                 "checkpoints: a failed sync of the copier ends the store, and the log stays") {
  write_until_held();
  write(20);
  vfs.let_go(VfsVerdict::Fail);
  REQUIRE(disk.world.run_real_until([&] { return disk.store.fatal().has_value(); }, 10s));
  disk.store.close();
  // What the database may lack is still in the log.
  CHECK(log_bytes() > 100 * 4096);
  disk.store.open();
  for (int i = 0; i < written; ++i) REQUIRE(disk.get(nth(i))->value == value);
}
