// Several writers overwrite and erase the keys of three ranges, while flushes, compactions and
// checkpoints go on in small steps. A fault strikes at each write, truncation, sync and deletion.
#include <algorithm>
#include <map>

#include "tests/sim/cases/lone_store.h"
#include "tests/sim/truth/store_audit.h"

namespace parley::sim {
namespace {

#if defined(PARLEY_SANITIZED)
constexpr std::uint64_t kEvery = 23;  // such a build is twenty times slower
#else
constexpr std::uint64_t kEvery = 1;
#endif

enum class Trouble : std::uint8_t { PowerCut, Kill, IoError, NoSpace };

class BusyStore : public LoneStore {
 public:
  static constexpr int kWrites = 300;

  explicit BusyStore(std::uint64_t seed) : LoneStore(seed) {
    REQUIRE(options.checkpoint_pages.set(100).ok());
    REQUIRE(options.memory_bytes.set(6_KiB).ok());
    sizes = {.block_entries = 2, .segment_blocks = 2, .merged_runs = 2, .step_entries = 8};
  }

  // A disk without space stays so for the next few calls.
  void strike(Trouble trouble, std::uint64_t at) {
    disk.add_fault([this, trouble, at](DiskCall call, const auto&) {
      if (call == DiskCall::Read || disk.calls() < at) return DiskVerdict::Proceed;
      if (disk.calls() == at && trouble == Trouble::IoError) return DiskVerdict::IoError;
      if (disk.calls() == at && trouble == Trouble::PowerCut) disk.power_cut();
      if (disk.calls() == at && trouble == Trouble::Kill) disk.kill();
      const bool is_full = trouble == Trouble::NoSpace && call != DiskCall::Delete &&
                           disk.calls() <= at + (call == DiskCall::Write ? at % 3 : 0);
      return is_full ? DiskVerdict::NoSpace : DiskVerdict::Proceed;
    });
  }

  void work(int writes) {
    left_ = writes;
    for (int writer = 0; writer < 12; ++writer) write();
    world.run_until([this] { return failure.has_value(); }, 10s);
  }

  // After a new start, the disk has for each key its last acknowledged value or the one that was
  // under way. The store shows the same, and has left no other run in the folder.
  void restart_and_check() {
    disk.faults.clear();
    if (!open()) FAIL(failure->message);
    DiskContents on_disk = contents();
    REQUIRE(on_disk.wrong_sum == "");
    REQUIRE(wrong_sums(sums_of(on_disk.records)[1], store->take_slot_digests(1)) == "");
    for (auto& [key, state] : keys_) {
      const Bytes& value = on_disk.records[key].value;
      if (std::exchange(state.under_way, std::nullopt) == value) state.acked = value;
      if (value != state.acked) FAIL("the disk has a wrong value of " << key.key);
    }
    REQUIRE(unanswered_gets() == 0);
    world.run_for(2s);
    std::size_t files = 0;
    for (const std::string& run : contents().runs) {
      const auto decoded = DecodedRun::of(run, disk.files().at(run)->written);
      const std::size_t key_bytes = decoded ? decoded->key_file_bytes : 0;
      const std::string keys = run.substr(0, run.find('.')) + ".keys";
      REQUIRE(disk.durable_image(keys)[keys].size() == key_bytes);
      files += key_bytes > 0 ? 2 : 1;
    }
    REQUIRE(files == disk.list_folder("runs").size());
    REQUIRE(disk.list_folder("stray-1/runs") == std::vector<std::string>());
  }

  // Those that end in an error or in `damaged`. Every other one has to be right.
  std::size_t unanswered_gets() {
    return static_cast<std::size_t>(std::ranges::count_if(keys_, [this](const auto& one) {
      const auto found = get(one.first);
      if (!found || found->condition == storage::Condition::Damaged) return true;
      if (found->value != one.second.acked) FAIL("a get shows a wrong value of " << one.first.key);
      return false;
    }));
  }

 private:
  struct Key {
    Bytes acked;  // empty: erased, or never written
    std::optional<Bytes> under_way;
  };

  // Most keys are in one range, and several share each token.
  storage::RecordKey draw_key() {
    const std::uint64_t number = random.below(80), range = number < 64 ? 63 : number % 2;
    return {storage::kDefaultKeyspace, range << 58 | number % 5 << 50, std::to_string(number)};
  }
  Bytes draw_value() {
    const std::size_t bytes = random.below(4) == 0 ? 0 : random.below(100) == 0 ? 5000 : 20;
    Bytes value;
    while (value.size() < bytes) value += std::to_string(random.next());
    return value;
  }

  void write() {
    if (left_ == 0) return;
    --left_;
    storage::RecordKey key = draw_key();
    while (keys_[key].under_way) key = draw_key();
    Key& state = keys_[key];
    put(key, state.under_way.emplace(draw_value()), [this, &state](const auto& updated) {
      if (!updated && updated.error().code != ErrorCode::DiskFull) return;
      if (updated) state.acked = *state.under_way;
      state.under_way.reset();
      write();
    });
  }

  std::map<storage::RecordKey, Key> keys_;
  int left_ = 0;
};

// The store goes on after the trouble, and then loses its power.
void strike_at_each_call(Trouble trouble) {
  const std::uint64_t calls = [] {
    BusyStore calm(0);
    REQUIRE(calm.open());
    calm.work(BusyStore::kWrites);
    REQUIRE(calm.metric("store_flushes_total") >= 8);
    REQUIRE(calm.metric("store_compactions_total") >= 4);
    REQUIRE(calm.metric("store_checkpoints_total") >= 1);
    return calm.disk.calls();
  }();
  for (std::uint64_t at = 1; at <= calls; at += kEvery) {
    INFO("at disk call " << at << " of " << calls);
    BusyStore one(at);
    one.strike(trouble, at);
    if (one.open()) one.work(BusyStore::kWrites);
    if (one.failure) one.restart_and_check();
    one.disk.faults.clear();
    one.work(40);
    one.disk.power_cut();
    one.restart_and_check();
  }
}

TEST_CASE("runs: a power cut at any disk call loses nothing", "[crash_points]") {
  strike_at_each_call(Trouble::PowerCut);
}
TEST_CASE("runs: a kill at any disk call loses nothing", "[crash_points]") {
  strike_at_each_call(Trouble::Kill);
}
TEST_CASE("runs: an error of any disk call loses nothing", "[crash_points]") {
  strike_at_each_call(Trouble::IoError);
}
TEST_CASE("runs: a lack of space at any disk call loses nothing", "[crash_points]") {
  strike_at_each_call(Trouble::NoSpace);
}

TEST_CASE("runs: records and sums stay right through many compactions and starts") {
  BusyStore one(1);
  REQUIRE(one.open());
  for (int life = 0; life < 30; ++life) {
    one.work(life % 3 == 0 ? BusyStore::kWrites : 30);
    REQUIRE(one.unanswered_gets() == 0);
    one.disk.power_cut();
    one.restart_and_check();
  }
}

TEST_CASE("runs: a flipped bit never uncovers an older value") {
  BusyStore one(1);
  REQUIRE(one.options.memory_bytes.set(0).ok());
  one.sizes.merged_runs = 0;
  REQUIRE(one.open());
  one.work(BusyStore::kWrites);
  while (one.contents().runs.size() < 5) one.work(4);
  const DiskImage sound = one.disk.durable_image();
  int refused = 0, stopped = 0, damaged = 0;
  for (const std::string& name : one.contents().runs) {
    const Bytes& file = sound.at(name);
    for (std::size_t at = 0;
         (at = file.find_first_not_of('\0', at + 41 * kEvery)) != Bytes::npos;) {
      INFO("byte " << at << " of " << name);
      one.disk.restore(sound);
      one.disk.open(name, false)->written[at] ^= 1;
      if (!one.open()) {
        ++refused;
      } else if (one.unanswered_gets() > 0) {
        ++(one.failure ? stopped : damaged);
      }
      if (!one.failure) continue;
      REQUIRE(one.failure->code == ErrorCode::Damaged);
      REQUIRE(one.failure->message.find(name) != std::string::npos);
    }
  }
  if (kEvery == 1) CHECK(std::min({refused, stopped, damaged}) > 0);
}

}  // namespace
}  // namespace parley::sim
