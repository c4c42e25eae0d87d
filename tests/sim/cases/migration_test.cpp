// A file of an earlier format is migrated while its records and hints are read and changed.
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "tests/catch.h"
#include "tests/fake/fake_world.h"
#include "tests/fake/old_file.h"
#include "tests/sim/world/sim_vfs.h"
#include "tests/unit/storage/log_lines.h"

namespace parley::sim {
namespace {

using namespace parley::storage;

class MigratingStore {
 public:
  static constexpr int kHalfwayTo3 = 4;  // as a format: the last release was migrating it

  explicit MigratingStore(std::uint64_t seed) : disk(Random(seed)), random_(seed) {
    vfs_.mount("/one", disk);
    REQUIRE(options.checkpoint_pages.set(100).ok());
    REQUIRE(options.memory_bytes.set(seed % 3 == 0 ? 0 : 256_KiB).ok());
  }

  // Keys, values and hints of all sizes in three ranges, and a journal that is partly flushed.
  void write_varied_file(int format) {
    fake::OldFile file(kPath, format == kHalfwayTo3 ? 2 : format, SimVfs::kName);
    for (std::size_t i = 0; i < kVariedKeys; ++i) {
      if (format == kHalfwayTo3 && i == kVariedKeys / 2) file.raise_to(3);
      const RecordKey key = varied_key(i);
      const Bytes value(std::vector<std::size_t>{100, 1000, 2300, 20'000}[i % 4], 'v');
      records[key] = hints_[key] = {value};
      file.put(key, value);
      file.put_hint({{}, key}, value, {77}, true);
    }
    if (format > 1) {
      file.put_commit(5, {{varied_key(3), "flushed, and replaced since"}, {varied_key(1), "new"}});
      file.put_commit(6, {{varied_key(2), ""}, {varied_key(6), "new"}});
      file.put_marks({{5}});
      records[varied_key(1)] = records[varied_key(6)] = {"new"};
      records[varied_key(2)] = {""};
    }
    file.finish();
  }

  // All over the ring, with values that cannot be compressed.
  void write_large_file(int format, std::size_t keys, std::size_t value_bytes) {
    fake::OldFile file(kPath, format, SimVfs::kName);
    for (std::size_t i = 0; i < keys; ++i) {
      const RecordKey key{kDefaultKeyspace, random_.next(), std::to_string(i)};
      ByteWriter value;
      while (value.bytes().size() < value_bytes) value.number(random_.next());
      file.put(key, *records[key].insert(value.take()).first);
    }
    file.finish();
  }

  bool open() {
    store.reset();
    SqliteSettings settings = vfs_.settings("/one");
    settings.batch_time = [this] { return std::exchange(next_batch_time, Duration{0}); };
    auto opened = open_sqlite_store_with(settings, "/one", options, loop_, Logger(log_, "store"),
                                         metrics_.emplace(), nullptr);
    if (opened) store = std::move(*opened);
    return opened.ok();
  }

  // True: it was acknowledged.
  bool put(const RecordKey& key, const Bytes& value) {
    store->update(key, decide(value), Durability::Fsync, then<Updated>(records[key], value));
    world.run_for(0ms);
    return records[key].size() == 1;
  }

  // Some of these keys are ahead of the migration, and some behind it.
  void work() {
    for (std::size_t i = 0; i < kVariedKeys; i += 7) {
      const HintKey key{{}, varied_key(i)};
      const Bytes value(i % 3 * 500, 'w');
      std::set<Bytes>& hint = hints_[key.record];
      const auto digest = record_digest(key.record.key, *hint.begin());
      value.empty()
          ? store->erase_hint(key, digest, then<bool>(hint, value))
          : store->update_hint(key, false, {99}, decide(value), then<Updated>(hint, value));
      put(key.record, value);
      world.run_for(5ms);
    }
    world.run_for(200ms);
  }

  // No time passes, so the migration stays where it is. Gives the sums of the slots.
  std::map<Slot, std::uint64_t> check() {
    check_hints();
    std::map<Slot, std::uint64_t> sums;
    std::size_t right = 0;
    for (const auto& record : records) {
      const RecordKey& key = record.first;
      store->get(key, [&](const Result<Found>& found) {
        if (found->condition != Condition::Damaged) right += record.second.count(found->value);
        if (found->digest == 0) return;
        sums[slot_of(key.token)] += slot_term(key.token, key.key, found->digest);
      });
      world.run_for(0ms);
    }
    REQUIRE(right == records.size());
    return sums;
  }

  void restart_and_check() {
    disk.power_cut();
    REQUIRE(open());
    std::map<Slot, std::uint64_t> sums;
    for (const auto& [slot, sum] : store->take_slot_digests(kDefaultKeyspace)) sums[slot] = sum;
    REQUIRE((check() == sums));
  }

  void finish_and_check() {
    for (int i = 0; i < 100 && metric("migrating") == 1; ++i) world.run_for(500ms);
    REQUIRE(metric("migration_needed_bytes") == 0);
    REQUIRE(metric("migrating") == 0);
    restart_and_check();
    REQUIRE(metric("migrating") == 0);
    const Connection file = open_reading(kPath, SimVfs::kName);
    REQUIRE(file.number("SELECT count(*) FROM sqlite_schema "
                        "WHERE tbl_name IN ('records', 'blobs', 'hints')") == 0);
    REQUIRE(file.number("PRAGMA auto_vacuum") == 2);
    REQUIRE(file.text("PRAGMA integrity_check") == "ok");
  }

  std::uint64_t metric(const std::string& name) {
    const std::string all = metrics_->render(), line = "\nparley_store_" + name + " ";
    REQUIRE(all.find(line) != Bytes::npos);
    return static_cast<std::uint64_t>(std::stod(all.substr(all.find(line) + line.size())));
  }
  std::ptrdiff_t logged(const std::string& text) const {
    return std::ranges::count_if(log_.all,
                                 [&](const auto& line) { return line.starts_with(text); });
  }
  std::uint64_t database_bytes() const { return disk.files().at("parley.db")->written.size(); }

  fake::World world{1};
  SimDisk disk;
  StoreOptions options;
  Duration next_batch_time{0};
  std::map<RecordKey, std::set<Bytes>> records;  // what each may be; empty: erased

 private:
  static constexpr const char* kPath = "/one/parley.db";
  static constexpr std::size_t kVariedKeys = 24;
  static RecordKey varied_key(std::size_t i) {
    return {kDefaultKeyspace, first_token_of(i % 3 * 31) + (i * 0x9e3779b97f4a7c15ULL >> 6),
            Bytes(i % 5 == 0 ? 1500 : 8, 'k')};
  }
  static Decide decide(const Bytes& value) {
    return [value = value](const Found&) { return std::optional(value); };
  }
  template <typename T>
  static Completion<T> then(std::set<Bytes>& possible, const Bytes& value) {
    possible.insert(value);
    return [&possible, value = value](const Result<T>& result) {
      if (result) possible = {value};
    };
  }

  void check_hints() {
    if (hints_.empty()) return;
    std::map<RecordKey, Bytes> listed;
    std::optional<HintKey> after;
    for (bool more = true; std::exchange(more, false); world.run_for(0ms)) {
      store->list_hints({}, after, 9, 50_KiB, [&](const Result<std::vector<HintRow>>& rows) {
        for (const HintRow& row : *rows) {
          if (row.sole && row.created.millis == 77) listed[row.key.record] += row.value;
          after = row.key;
          more = true;
        }
      });
    }
    REQUIRE(store->hint_totals().at({}).sole_hints == listed.size());
    std::size_t right = 0;
    for (const auto& hint : hints_) {
      right += hint.second.count(listed[hint.first]);
      store->find_hints(hint.first, [&](const auto& rows) {
        right += hint.second.count(rows->empty() ? "" : rows->front().value);
      });
      world.run_for(0ms);
    }
    REQUIRE(right == 2 * hints_.size());
  }

  Random random_;
  runtime::Loop& loop_ = world.node("one").loop();
  SimVfs vfs_{1, [this] { return loop_.wall(); }};
  Lines log_;
  std::optional<MetricRegistry> metrics_;  // of one life
  std::map<RecordKey, std::set<Bytes>> hints_;

 public:
  std::unique_ptr<Store> store;  // last, so that it ends first
};

}  // namespace

TEST_CASE("migration: records, hints and sums are the same afterwards (each format)") {
  MigratingStore test(GENERATE(1U, 3U));
  test.write_varied_file(GENERATE(1, 2, 3, MigratingStore::kHalfwayTo3));
  test.restart_and_check();
  test.work();
  test.finish_and_check();
  CHECK(test.logged("store.migrated") == 1);
  CHECK(test.database_bytes() < 100_KiB);
}

TEST_CASE("migration: it resumes and loses nothing (a power cut, an error or no room anywhere)") {
#if defined(PARLEY_SANITIZED)
  constexpr std::uint64_t kEvery = 23;  // such a build is twenty times slower
#else
  constexpr std::uint64_t kEvery = 1;
#endif
  const auto verdict = GENERATE(DiskVerdict::Proceed, DiskVerdict::NoSpace, DiskVerdict::IoError);
  const bool is_full = verdict == DiskVerdict::NoSpace, is_cut = verdict == DiskVerdict::Proceed;
  const int format = GENERATE(3, MigratingStore::kHalfwayTo3);
  std::set<std::uint64_t> stages;
  bool was_hit = true;
  for (std::uint64_t at = 1; std::exchange(was_hit, false); at += kEvery) {
    CAPTURE(verdict, format, at);
    MigratingStore test(at);
    REQUIRE(test.options.memory_bytes.set(256_KiB).ok());
    test.write_varied_file(format);
    // A cut at a sync may lose any of the writes before it, so it stands for cuts at all of them.
    // Of the writes that follow each other, the first one finds no room.
    test.disk.add_fault(
        [&, points = std::uint64_t{0}, last = DiskCall::Sync](DiskCall call, const auto&) mutable {
          if (call == DiskCall::Read) return DiskVerdict::Proceed;
          const bool is_first = std::exchange(last, call) != call;
          const bool is_point = call == DiskCall::Write ? is_full && is_first : !is_full;
          if (!is_point || ++points != at) return DiskVerdict::Proceed;
          was_hit = true;
          if (is_cut) test.disk.power_cut();
          return verdict;
        });
    if (test.open()) test.work();
    test.disk.faults.clear();
    if (!is_full || test.store == nullptr) test.restart_and_check();
    stages.insert(test.metric("migration_ranges"));
    if (is_full) test.check();
    test.finish_and_check();
  }
  if (kEvery == 1) CHECK(stages.size() >= 5);
}

TEST_CASE("migration: a slow read finds its row, although the range is drained meanwhile") {
  MigratingStore test(1);
  test.write_large_file(3, 1, 1000);
  REQUIRE(test.open());
  test.world.run_for(0ms);
  Bytes value;
  test.next_batch_time = 2s;
  test.store->get(test.records.begin()->first, [&](const auto& found) { value = found->value; });
  test.world.run_for(1s);
  REQUIRE(test.metric("compactions_total") == 1);
  REQUIRE(value.empty());
  test.finish_and_check();
  CHECK(test.records.begin()->second.contains(value));
}

TEST_CASE("migration: format 3 needs no room for a second copy, and writes go on") {
  MigratingStore test(1);
  const std::size_t value_bytes = GENERATE(600U, 800U, 1000U, 1600U, 20'000U);
  test.write_large_file(3, 16_MiB / value_bytes, value_bytes);
  const std::uint64_t before = test.disk.bytes();
  // A range has 300 kB, the log about 1 MB, and each of 64 runs some pages of its own.
  test.disk.capacity = before + 3_MiB;
  REQUIRE(test.options.min_free_bytes.set(256_KiB).ok());
  std::uint64_t peak = 0;
  test.disk.add_fault([&](DiskCall call, const auto&) {
    if (call == DiskCall::Sync) peak = std::max(peak, test.disk.bytes());
    return DiskVerdict::Proceed;
  });
  REQUIRE(test.open());
  for (int i = 0; i < 500 && test.metric("migrating") == 1; ++i) {
    REQUIRE(test.put({kDefaultKeyspace, 1, "key"}, std::to_string(i)));
    test.world.run_for(50ms);
  }
  test.disk.faults.clear();
  test.finish_and_check();
  CHECK(peak - before < 3_MiB - 256_KiB);
  CHECK(test.database_bytes() < 256_KiB);
}

TEST_CASE("migration: without room for a second copy it takes none, and says what it needs") {
  MigratingStore test(1);
  test.write_large_file(GENERATE(1, 2), 1000, 4000);
  const std::uint64_t before = test.disk.bytes();
  test.disk.capacity = before + 4_MiB;
  REQUIRE(test.options.min_free_bytes.set(1_MiB).ok());
  REQUIRE(test.open());
  test.world.run_for(60s);
  CHECK(test.metric("migration_ranges") == kRanges);
  CHECK(test.disk.bytes() < before + 64_KiB);
  const std::uint64_t needed = test.metric("migration_needed_bytes");
  CHECK(needed < 4_MiB);
  CHECK(test.logged("warn store.migration_waits_for_room needed_bytes=") == 1);
  CHECK(test.put(test.records.begin()->first, "new"));
  test.restart_and_check();
  test.disk.capacity += needed + 64_KiB;
  test.finish_and_check();
  CHECK(test.database_bytes() < 256_KiB);
}

TEST_CASE("migration: a file is not written anew while much of it is in use") {
  MigratingStore test(1);
  test.write_large_file(2, 10, 100);
  const auto run_sql = [](const char* sql) {
    Connection("/one/parley.db", SQLITE_OPEN_READWRITE, SimVfs::kName).exec(sql);
  };
  run_sql("CREATE TABLE ballast(bytes); INSERT INTO ballast VALUES(zeroblob(65 << 20))");
  REQUIRE(test.open());
  test.world.run_for(60s);
  CHECK(test.metric("migration_ranges") == 0);
  CHECK(test.logged("warn store.file_not_shrunk") == 1);
  run_sql("PRAGMA secure_delete=OFF; DROP TABLE ballast");
  test.finish_and_check();
  CHECK(test.database_bytes() < 100_KiB);
}

TEST_CASE("migration: deletes lead out of a disk that the earlier release has filled") {
  MigratingStore test(1);
  const int format = GENERATE(2, 3);
  test.write_large_file(format, 100, 100'000);
  test.disk.capacity = test.disk.bytes() + 8_MiB;
  REQUIRE(test.options.min_free_bytes.set(8_MiB).ok());
  REQUIRE(test.open());
  CHECK_FALSE(test.put(test.records.begin()->first, "new"));
  std::size_t count = 0;
  for (auto& [key, values] : test.records) {
    if (++count % 10 == 0) continue;
    test.store->get(key, [&test, key = key](const Result<Found>& found) {
      test.store->update(key, EraseIf{found->digest}, Durability::Fsync,
                         [](const Result<Updated>& erased) { REQUIRE(erased.ok()); });
    });
    values = {""};
    test.world.run_for(1ms);
  }
  test.world.run_for(30s);
  test.finish_and_check();
  CHECK(test.put(test.records.begin()->first, "new"));
}

}  // namespace parley::sim
