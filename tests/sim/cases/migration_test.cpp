// A file of an earlier format is migrated while its records and hints are read and changed.
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "storage/sqlite/sqlite_schema.h"
#include "tests/catch.h"
#include "tests/fake/fake_world.h"
#include "tests/sim/world/sim_vfs.h"

namespace parley::sim {
namespace {

using namespace parley::storage;

class OldFile {
 public:
  OldFile(int format, std::uint64_t seed) : disk(Random(seed)) {
    vfs_.mount("/one", disk);
    REQUIRE(options_.checkpoint_pages.set(100).ok());
    REQUIRE(options_.memory_bytes.set(0).ok());
    const Connection file(kPath, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE, SimVfs::kName);
    file.exec("BEGIN; PRAGMA application_id=" + std::to_string(kApplicationId) +
              "; PRAGMA user_version=" + std::to_string(format) + ";" + kSchemaSql +
              (format == 2 ? kJournalSql : ""));
    Statement record(file, "INSERT INTO records VALUES(1,?,?,?,?)");
    Statement hint(file, "INSERT INTO hints VALUES(zeroblob(16),1,?,?,?,77,1,?)");
    for (std::size_t i = 0; i < kKeys; ++i) {
      const RecordKey key = key_of(i);
      const Bytes value(std::vector<std::size_t>{100, 1000, 2300, 20'000}[i % 4], 'v');
      records_[key] = hints_[key] = {value};
      for (Statement* insert : {&record, &hint}) {
        insert
            ->with(stored_token(key.token), ByteView(key.key),
                   stored_number(record_digest(key.key, value)), ByteView(value))
            .run();
      }
    }
    file.exec("COMMIT; PRAGMA journal_mode=WAL");
  }

  bool open() {
    store.reset();
    SqliteSettings settings;
    settings.vfs = SimVfs::kName;
    settings.threads = StoreThreads::Inline;
    settings.free_bytes = [this](const std::string&) { return free_bytes; };
    settings.real_directory = false;
    auto opened =
        open_sqlite_store_with(settings, "/one", options_, loop_, {}, metrics_.emplace(), nullptr);
    if (opened) store = std::move(*opened);
    return opened.ok();
  }

  // Some of these keys are ahead of the migration, and some behind it.
  void work() {
    for (std::size_t i = 0; i < kKeys; i += 7) {
      const RecordKey key = key_of(i);
      const Bytes value(i % 3 * 500, 'w');
      const auto decide = [value = value](const Found&) { return std::optional(value); };
      const auto digest = record_digest(key.key, *hints_[key].begin());
      const auto then = [&value](std::set<Bytes>& possible) {
        possible.insert(value);
        return [&possible, value = value](const auto& result) {
          if (result) possible = {value};
        };
      };
      store->update(key, decide, Durability::Fsync, then(records_[key]));
      value.empty() ? store->erase_hint({{}, key}, digest, then(hints_[key]))
                    : store->update_hint({{}, key}, false, {99}, decide, then(hints_[key]));
      world.run_for(2ms);
    }
    world.run_for(1s);
  }

  // No time passes, so the migration stays where it is.
  void check() {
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
    for (std::size_t i = 0; i < kKeys; ++i) {
      const RecordKey key = key_of(i);
      right += hints_[key].count(listed[key]);
      store->get(key, [&](const auto& found) { right += records_[key].count(found->value); });
      store->find_hints(key, [&](const auto& rows) {
        right += hints_[key].count(rows->empty() ? "" : rows->front().value);
      });
      world.run_for(0ms);
    }
    REQUIRE(right == 3 * kKeys);
  }

  static std::int64_t number(const char* sql) {
    return open_reading(kPath, SimVfs::kName).number(sql);
  }
  static std::int64_t old_rows() {
    return number(
        "SELECT (SELECT count(*) FROM hints) + count(*) FROM records "
        "WHERE length(key) + length(value) > 970");
  }
  bool is_migrating() {
    return metrics_->render().find("\nparley_store_migrating 1") != Bytes::npos;
  }

  fake::World world{1};
  SimDisk disk;
  std::uint64_t free_bytes = 1024_MiB;

 private:
  static constexpr const char* kPath = "/one/parley.db";
  static constexpr std::size_t kKeys = 100;
  static RecordKey key_of(std::size_t i) {
    return {kDefaultKeyspace, i * 0x9e3779b97f4a7c15ULL, Bytes(i % 5 == 0 ? 1500 : 8, 'k')};
  }

  runtime::Loop& loop_ = world.node("one").loop();
  SimVfs vfs_{1, [this] { return loop_.wall(); }};
  StoreOptions options_;
  std::optional<MetricRegistry> metrics_;                 // of one life
  std::map<RecordKey, std::set<Bytes>> records_, hints_;  // what each may be; empty: erased

 public:
  std::unique_ptr<Store> store;  // last, so that it ends first
};

}  // namespace

TEST_CASE("migration: it resumes and loses nothing (a power cut or no room at any write)") {
#if defined(PARLEY_SANITIZED)
  constexpr std::uint64_t kEvery = 23;  // such a build is twenty times slower
#else
  constexpr std::uint64_t kEvery = 1;
#endif
  const bool is_full = GENERATE(false, true);
  std::set<std::int64_t> stages;
  bool was_hit = true;
  for (std::uint64_t at = 1; std::exchange(was_hit, false); at += kEvery * (is_full ? 5 : 1)) {
    CAPTURE(is_full, at);
    OldFile file(static_cast<int>(1 + at % 2), at);
    file.disk.add_fault([&, calls = std::uint64_t{0}](DiskCall call, const auto&) mutable {
      if (call == DiskCall::Read || ++calls != at) return DiskVerdict::Proceed;
      was_hit = true;
      if (!is_full) file.disk.power_cut();
      return is_full && call == DiskCall::Write ? DiskVerdict::NoSpace : DiskVerdict::Proceed;
    });
    if (file.open()) file.work();
    file.disk.faults.clear();
    if (!is_full || file.store == nullptr) {
      file.disk.power_cut();
      REQUIRE(file.open());
    }
    stages.insert(OldFile::old_rows());
    file.check();
    file.world.run_for(3s);
    REQUIRE_FALSE(file.is_migrating());
    REQUIRE(OldFile::old_rows() == 0);
    file.check();
  }
  CHECK(stages.size() > (is_full ? 1 : 3));  // without a cut it goes on at once
}

TEST_CASE("migration: it waits for room while the store serves, and reuses the pages it frees") {
  OldFile file(GENERATE(1, 2), 1);
  const auto rows = OldFile::old_rows(), pages = OldFile::number("PRAGMA page_count");
  file.free_bytes = 1_MiB;
  REQUIRE(file.open());
  file.world.run_for(10s);
  CHECK(file.is_migrating());
  CHECK(OldFile::old_rows() == rows);
  file.check();
  file.free_bytes = 1024_MiB;
  file.world.run_for(3s);
  CHECK(OldFile::old_rows() == 0);
  CHECK(OldFile::number("PRAGMA page_count") < pages + 10);
  REQUIRE(file.open());
  CHECK_FALSE(file.is_migrating());
  file.check();
}

}  // namespace parley::sim
