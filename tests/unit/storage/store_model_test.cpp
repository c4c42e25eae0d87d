// The whole store against a plain map. Writes, gets and listings overlap with each other and with
// flushes and compactions, between reopenings, full disks and rot.
#include <algorithm>
#include <map>

#include "base/random.h"
#include "tests/fake/fault_vfs.h"
#include "tests/fake/run_rot.h"
#include "tests/unit/storage/store_case.h"

namespace parley::storage_test {
namespace {

using ModelCounts = std::map<std::string, std::uint64_t>;

class StoreModel final : RecordObserver {
 public:
  StoreModel(std::uint64_t seed, StoreThreads threads, ModelCounts& counts)
      : random_(seed), is_inline_(threads == StoreThreads::Inline), counts_(counts) {
    // Two keyspaces in two ranges, with several keys of one token.
    for (KeyspaceNumber i = 0; i < 48; ++i) {
      keys_.push_back({1 + i % 2, Token{i / 2 % 3} << 57 | i / 24, "k" + std::to_string(i / 2)});
      digests_[keys_.back()] = {0};
    }
    SqliteSettings& settings = test_.store.settings();
    settings.threads = threads;
    settings.glances = seed % 2 == 0;
    if (is_inline_ || seed % 3 == 0) vfs_.attach(settings);
    settings.run_sizes = {1 + random_.below(4), 2, 2 + random_.below(3), 1 + random_.below(6), 3};
    settings.batch_time = [this] { return static_cast<int>(random_.below(4)) * 100us; };
    reopen();
  }
  ~StoreModel() override { test_.store.close(); }

  void run(int steps) {
    for (int step = 0; step < steps; ++step) {
      const std::uint64_t roll = random_.below(200);
      if (roll < 125) write();
      if (roll >= 125 && roll < 160) get();
      if (roll >= 160 && roll < 180) list();
      if (roll >= 180 && roll < 192) sum();
      if (roll >= 192 && roll < 196) reopen();
      if (roll >= 196 && roll < 198) fill_disk();
      if (roll == 198 && is_inline_) rot();
      const bool is_full = std::exchange(faults_, vfs_.faults()) != vfs_.faults();
      test_.world.run_for(is_full ? 600ms : static_cast<int>(random_.below(3)) * 100us);
    }
    reopen();
  }

 private:
  using Moment = std::map<RecordKey, std::size_t>;  // how many digests each key has had

  void record_changed(KeyspaceNumber keyspace, Token token, ByteView key, std::uint64_t before,
                      std::uint64_t after) override {
    auto& digests = digests_.at({keyspace, token, Bytes(key)});
    CHECK(before == digests.back());
    digests.push_back(after);
  }
  const RecordKey& any_key() { return keys_[random_.below(keys_.size())]; }
  bool has_had(const RecordKey& key, std::size_t since, std::uint64_t digest) {
    return std::ranges::count(std::span(digests_[key]).subspan(since - 1), digest) > 0;
  }
  void check_read(const RecordKey& key, std::size_t since, const Found& found) {
    INFO(key.key << " in keyspace " << key.keyspace);
    if (found.condition == Condition::Damaged) {
      CHECK(rotten_.contains(key));
    } else {
      CHECK(has_had(key, since, found.value.empty() ? 0 : record_digest(key.key, found.value)));
    }
  }
  void settle() {
    const auto is_settled = [this] { return open_ == 0 || test_.store.fatal(); };
    // Virtual timers and real threads both have to get on.
    for (int i = 0; i < 30'000 && !is_settled(); ++i) {
      if (is_inline_ || !test_.world.run_real_until(is_settled, 1ms)) test_.world.run_for(300us);
    }
    REQUIRE(test_.store.fatal().value_or(Error{}).message == "");
    REQUIRE(open_ == 0);
  }

  void write() {
    const RecordKey& key = any_key();
    Bytes value(random_.below(4) == 0 ? 0 : 8 + random_.below(random_.below(40) == 0 ? 9000 : 50),
                0);
    for (char& byte : value) byte = static_cast<char>(random_.next());
    const std::uint64_t digest = value.empty() ? 0 : record_digest(key.key, value);
    const auto done = [this, &key, digest, since = digests_[key].size()](const Result<Updated>& r) {
      --open_;
      if (digest != 0 || r) CHECK(has_had(key, since, digest) == r.ok());
      if (!r) CHECK(r.error().code == ErrorCode::DiskFull);
    };
    ++open_;
    // It may be that of another key, but never that of an older value.
    const std::uint64_t known = test_.store->known_digest(key);
    if (known == 0 || !has_had(key, 1, known)) {
      return test_.store->update(key, put(value), Durability::Fsync, done);
    }
    REQUIRE(known == digests_[key].back());
    ++counts_["replaced"];
    test_.store->replace(key, known, value, Durability::Fsync, done);
  }

  void get() {
    const RecordKey& key = any_key();
    ++open_;
    test_.store->get(key, [this, &key, since = digests_[key].size()](const Result<Found>& found) {
      --open_;
      check_read(key, since, *found);
    });
  }

  void list() {
    Moment begun;
    for (const auto& [key, digests] : digests_) begun[key] = digests.size();
    const RecordKey& after = any_key();
    const auto done = [this, &after, begun](const Result<std::vector<ListedRecord>>& page) {
      --open_;
      auto listed = page->begin();
      for (auto at = begun.upper_bound(after); at != begun.end(); ++at) {
        if (at->first.keyspace != after.keyspace || (!page->empty() && listed == page->end()))
          break;
        const bool is_listed = listed != page->end() && listed->key == at->first;
        check_read(at->first, at->second, is_listed ? (listed++)->found : Found{});
      }
      CHECK(listed == page->end());
    };
    ++open_;
    test_.store->scan({{after}, 1 + random_.below(20), 1 + random_.below(600)}, done);
  }

  IntervalSum sum_of(const KeyInterval& interval) const {
    IntervalSum sum;
    for (const auto& [key, digests] : digests_) {
      if (key > interval.after && key <= interval.last) sum += sum_change(key, 0, digests.back());
    }
    return sum;
  }

  // Flushes and compactions go on meanwhile. So may damage marks, and then the sums are not judged.
  void sum() {
    settle();
    const RecordKey& cut = any_key();
    const KeyInterval slot = KeyInterval::of_slot(cut.keyspace, slot_of(cut.token));
    const std::vector<KeyInterval> parts{{slot.after, cut}, {cut, slot.last}};
    const std::vector<IntervalSum> expected{sum_of(parts[0]), sum_of(parts[1])};
    const IntervalSum whole = sum_of(slot);
    open_ += 2;
    test_.store->sum_intervals(parts, [&](const Result<std::vector<IntervalSum>>& sums) {
      --open_;
      if (sum_of(slot) == whole) CHECK(*sums == expected);
    });
    test_.store->scan(RecordScan::keys(slot, 100), [&](const auto& keys) {
      --open_;
      if (rotten_.empty()) CHECK(keys->size() == whole.records);
    });
    settle();
  }

  void fill_disk() {
    const VfsFile file = random_.below(3) == 0 ? VfsFile::Wal : VfsFile::Other;
    vfs_.inject({file, VfsCall::Write, VfsVerdict::NoSpace, 1 + random_.below(3), 1});
  }

  void rot() {
    test_.world.run_for(2s);
    fake::rot_values(test_.store.directory(), [this](const KeyView& key, ByteView) {
      if (random_.below(4) != 0) return false;
      rotten_.insert(key.copy());
      return true;
    });
  }

  // In the middle of whatever runs in the background.
  void reopen() {
    vfs_.heal();
    settle();
    test_.store->finish();
    test_.world.run_for(0ms);
    for (const char* name : {"flushes", "compactions", "damaged", "refused_full"}) {
      counts_[name] += test_.metric("parley_store_" + std::string(name) + "_total");
    }
    constexpr std::uint64_t kMemory[] = {0, 1500, 3000, 6000, 1_MiB};
    REQUIRE(test_.store.options().memory_bytes.set(kMemory[random_.below(5)]).ok());
    test_.store.reopen();
    test_.store->observe(this);
    std::map<std::pair<KeyspaceNumber, Slot>, std::uint64_t> expected, stored;
    for (const auto& [key, digests] : digests_) {
      const std::uint64_t term = slot_term(key.token, key.key, digests.back());
      if (term != 0) expected[{key.keyspace, slot_of(key.token)}] += term;
    }
    for (const KeyspaceNumber keyspace : test_.store->inventory().with_records) {
      for (const SlotDigest& one : test_.store->take_slot_digests(keyspace)) {
        stored[{keyspace, one.slot}] = one.sum;
      }
    }
    REQUIRE(stored == expected);
  }

  Random random_;
  const bool is_inline_;
  ModelCounts& counts_;
  fake::FaultVfs vfs_;
  StoreCase test_;
  std::vector<RecordKey> keys_;
  std::map<RecordKey, std::vector<std::uint64_t>> digests_;  // all that were committed, in order
  std::set<RecordKey> rotten_;
  std::uint64_t faults_ = 0;
  int open_ = 0;
};

TEST_CASE("store model: answers are those of a plain map (seeded, in steps and with threads)") {
  ModelCounts counts;
  for (std::uint64_t seed = 1; seed <= 24; ++seed) {
    INFO("seed " << seed);
    StoreModel(seed, seed <= 20 ? StoreThreads::Inline : StoreThreads::Real, counts).run(400);
  }
  for (const char* name : {"replaced", "flushes", "compactions", "damaged", "refused_full"}) {
    INFO(name);
    CHECK(counts[name] > 5);
  }
}

}  // namespace
}  // namespace parley::storage_test
