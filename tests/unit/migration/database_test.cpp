// Sound directories are migrated, whatever the power and the disk do meanwhile.
#include <filesystem>
#include <fstream>

#include "storage/due/due_index.h"
#include "storage/snapshot/snapshot_check.h"
#include "tests/fake/old_file.h"
#include "tests/fake/temp_store.h"
#include "tests/paths.h"
#include "tests/unit/migration/old_directory.h"

namespace parley::migration_test {
namespace {

#if defined(PARLEY_SANITIZED)
constexpr int kEveryStep = 13;  // such a build is twenty times slower
#else
constexpr int kEveryStep = 1;
#endif

void check_that_all_is_there(OldDirectory& old) {
  CHECK(differing(old.served(), old.expected) == std::set<Bytes>{});
  CHECK(old.salvages == 0);
  CHECK(old.store->named("identity") == "me");
  CHECK(old.store->commits() == old.commits);
  CHECK(old.has_feed());
  CHECK(old.store->inventory().damaged_slots.empty());
  CHECK_FALSE(LostRecords::of(*old.store).any());
  for (const auto& [name, file] : old.disk.files()) {
    const bool is_expected = name.starts_with("runs/") || !name.starts_with("parley.db.");
    if (!is_expected || name.starts_with("stray")) FAIL_CHECK(name << " is left");
  }
}

// Runs the migration with a fault at each of these calls in turn, and at last with none.
void fail_each_step(OldDirectory& old, const std::function<bool(DiskCall)>& counts,
                    const std::function<DiskVerdict(bool is_first)>& fail,
                    const std::function<void(const Status&)>& check) {
  const DiskImage before = old.image();
  int step = 0;
  for (int left = -1; left < 0; step += kEveryStep) {
    CAPTURE(step);
    REQUIRE(step < 1000);
    old.restore(before);
    left = step;
    old.disk.add_fault([&](DiskCall call, const auto&) {
      return !counts(call) || --left >= 0 ? DiskVerdict::Proceed : fail(left == -1);
    });
    const Status migrated = old.migrate();
    old.disk.faults.clear();
    CHECK((migrated.ok() || left < 0));
    check(migrated);
  }
  CHECK(step > 10);
}

std::uint64_t needed_bytes_in(const Error& error) {
  return std::stoull(error.message.substr(error.message.find("needs ") + 6));
}

}  // namespace

TEST_CASE("migration: all is the same afterwards, in the present format (each age)") {
  const Age age =
      GENERATE(kFormat1, kFormat2, kFormat3, kHalfwayTo3, kHalfMigrated, kTablesDropped);
  const bool keeps_log = GENERATE(false, true);
  CAPTURE(age, keeps_log);
  OldDirectory old(age, keeps_log);
  check_that_all_is_there(old);
  CHECK(old.reports > 0);
  CHECK(old.logged("store.migrating") == 1);
  CHECK(old.logged("store.migrated") == 1);
  CHECK(old.store->hint_totals().at({}).sole_hints == kKeys / 10);
  CHECK(old.store->due_index()->earliest(&DueTimes::expiry) == 1);
  CHECK_FALSE(old.store->named("fold"));
  CHECK_FALSE(old.store->named("migration"));
  old.store.reset();
  CHECK(old.number("PRAGMA user_version") == 4);
  CHECK(old.number("PRAGMA auto_vacuum") == 2);
  CHECK(old.number("SELECT count(*) FROM sqlite_schema") == 4);
  CHECK(old.number("SELECT integrity_check='ok' FROM pragma_integrity_check") == 1);
  for (const ManifestRow& row : old.manifest()) CHECK(row.old_rows == OldRows::Gone);
}

TEST_CASE("migration: the table counts where the journal is flushed") {
  OldDirectory old(kFormat2);
  const Bytes& key = key_for(2).key;
  const Bytes& value = old.expected[key] = value_for(2, 'z');
  old.edit("UPDATE records SET value=x'" + to_hex(value) +
           "', digest=" + std::to_string(stored_number(record_digest(key, value))) +
           " WHERE key=x'" + to_hex(key) + "'");
  check_that_all_is_there(old);
}

TEST_CASE("migration: it reads one page of a present directory, and writes nothing") {
  OldDirectory old(kFormat3);
  SECTION("it is migrated") { old.served(); }
  SECTION("it is empty") { old.restore({}); }
  SECTION("it is of a newer version") {
    old.edit("PRAGMA user_version=5");
    old.checkpoint();
  }
  old.store.reset();
  const auto calls = old.disk.calls(), read = old.disk.bytes_read;
  const auto logged = old.logged("");
  REQUIRE(old.migrate().ok());
  CHECK(old.disk.calls() == calls);
  CHECK(old.disk.bytes_read - read <= kPage);
  CHECK(old.logged("") == logged);
}

TEST_CASE("migration: what an earlier migration has ended is left alone, if the file can shrink") {
  OldDirectory old(kTablesDropped);
  old.edit("DELETE FROM journal WHERE number<5; UPDATE journal SET entries=x'' WHERE number=5");
  const bool can_shrink = GENERATE(true, false);
  if (!can_shrink) old.edit("PRAGMA auto_vacuum=NONE; VACUUM; PRAGMA wal_checkpoint(TRUNCATE)");
  check_that_all_is_there(old);
  CHECK(old.logged("store.migrated") == (can_shrink ? 0 : 1));
}

TEST_CASE("migration: the ranges that an earlier migration has ended keep their runs") {
  OldDirectory old(kHalfMigrated);
  const DiskImage before = old.image();
  REQUIRE(old.migrate().ok());
  for (const char* run : {"runs/00-1.db", "runs/03-4.db"})
    CHECK((old.image().at(run) == before.at(run)));
  CHECK_FALSE(old.disk.exists("runs/01-2.db"));
  CHECK_FALSE(old.disk.exists("runs/01-2.keys"));
}

TEST_CASE("migration: the unfinished run of an earlier migration is deleted, and is no stray") {
  OldDirectory old(kHalfMigrated);
  DiskImage image = old.image();
  REQUIRE(old.migrate().ok());
  const std::string drained = old.manifest().at(2).runs.at(0).info.name.path();
  const Bytes whole = old.image().at(drained);
  image[drained] = whole.substr(0, whole.size() - GENERATE(0U, 1U) * kPage);
  old.restore(image);
  check_that_all_is_there(old);
}

TEST_CASE("migration: a store and a salvage refuse an old file, and leave it as it is") {
  OldDirectory old(GENERATE(kFormat1, kFormat2, kFormat3, kHalfMigrated), GENERATE(false, true));
  const DiskImage before = old.image();
  const ClosedDirectory closed = old.directory(read_present_format);
  for (const Error& error :
       {old.open().error(), compact_directory(closed).error(), read_directory(closed, {}).error(),
        salvage_directory(closed, {}, 0, [](auto&, auto&) {}).error()}) {
    CHECK(error.code == ErrorCode::Unsupported);
    CHECK(error.message.find("nothing was changed: start parleyd") != Bytes::npos);
  }
  CHECK((old.image() == before));
}

TEST_CASE("migration: the calls on closed directories take each age with its reader") {
  OldDirectory old(GENERATE(kFormat1, kFormat2, kFormat3, kHalfMigrated, kTablesDropped), true);
  const DiskImage before = old.image();
  CHECK((old.exported() == old.expected));
  CHECK((old.image() == before));
  REQUIRE(compact_directory(old.directory()).ok());
  CHECK((old.served() == old.expected));
  CHECK(old.store->commits() == old.commits);
  CHECK(old.logged("store.migrating") == 0);
}

// No release takes a snapshot while a range needs the old table, but it may right afterwards.
TEST_CASE("migration: a snapshot from the end of an earlier migration is checked, and opens") {
  OldDirectory old(kTablesDropped);
  if (GENERATE(false, true)) old.edit("CREATE TABLE records(empty)");
  old.checkpoint();
  DiskImage snapshot = old.image();
  snapshot.erase("parley.db-wal");
  const auto faults_of = [](const DiskImage& image) {
    const fake::TempDirectory copy;
    std::filesystem::create_directory(copy.path() + "/runs");
    for (const auto& [name, bytes] : image)
      std::ofstream(copy.path() + "/" + name, std::ios::binary) << bytes;
    const auto none = [](const NamedValues&) { return std::vector<std::uint32_t>(); };
    return check_snapshot({{}, copy.path()}, none, CheckDepth::Contents, migration::read_any_format)
        ->faults;
  };
  DiskImage incomplete = snapshot;
  incomplete.erase("runs/01-2.db");
  CHECK(faults_of(incomplete).contains("runs/01-2.db"));
  CHECK(faults_of(snapshot).empty());
  old.restore(snapshot);
  check_that_all_is_there(old);
}

TEST_CASE("migration: it loses nothing (a power cut at each write and sync)") {
  const Age age = GENERATE(kFormat1, kFormat2, kFormat3, kHalfMigrated);
  CAPTURE(age);
  OldDirectory old(age, true);
  const auto cut = [&old](bool is_first) {
    if (is_first) old.disk.power_cut();
    return DiskVerdict::IoError;
  };
  fail_each_step(
      old, [](DiskCall call) { return call != DiskCall::Read; }, cut,
      [&old](const Status& migrated) {
        old.disk.power_cut();
        const auto begun = old.logged("store.migrating");
        check_that_all_is_there(old);
        if (migrated) CHECK(old.logged("store.migrating") == begun);
      });
}

TEST_CASE("migration: it changes nothing, and names bytes (the disk fills at each write)") {
  const Age age = GENERATE(kFormat1, kFormat2, kFormat3, kHalfMigrated);
  CAPTURE(age);
  OldDirectory old(age, true);
  const DiskImage before = old.image();
  fail_each_step(
      old, [](DiskCall call) { return call == DiskCall::Write; },
      [](bool) { return DiskVerdict::NoSpace; },
      [&](const Status& migrated) {
        if (migrated) return check_that_all_is_there(old);
        CHECK(migrated.error().code == ErrorCode::DiskFull);
        CHECK(needed_bytes_in(migrated.error()) > 1_MiB);
        CHECK((old.image() == before));
      });
}

TEST_CASE("migration: it loses nothing (one call of the disk fails)") {
  OldDirectory old(kHalfMigrated, true);
  const bool is_read = GENERATE(false, true);
  int calls = 0;
  fail_each_step(
      old,
      [&](DiskCall call) {
        return is_read ? call == DiskCall::Read && ++calls % 5 == 0 : call != DiskCall::Read;
      },
      [](bool is_first) { return is_first ? DiskVerdict::IoError : DiskVerdict::Proceed; },
      [&old](const Status&) {
        CHECK(old.salvages == 0);
        check_that_all_is_there(old);
      });
}

TEST_CASE("migration: without room it writes nothing, and names bytes that are enough") {
  OldDirectory old(GENERATE(kFormat1, kFormat3, kHalfMigrated), true);
  old.disk.capacity = old.disk.bytes() + 1_MiB;
  const std::uint64_t calls = old.disk.calls();
  const Error error = old.migrate().error();
  CHECK(error.code == ErrorCode::DiskFull);
  CHECK(error.message.find("nothing was changed") != Bytes::npos);
  CHECK(old.disk.calls() == calls);
  CHECK(old.logged("store.migrated") == 0);
  const std::uint64_t before = old.disk.bytes();
  std::uint64_t peak = 0;
  old.disk.capacity = before + needed_bytes_in(error);
  old.disk.add_fault([&](DiskCall, const auto&) {
    peak = std::max(peak, old.disk.bytes());
    return DiskVerdict::Proceed;
  });
  REQUIRE(old.migrate().ok());
  old.disk.faults.clear();
  CHECK(peak - before <= needed_bytes_in(error) - 1_MiB + 10 * kPage);
  old.disk.capacity = sim::SimDisk::kRoomy;
  check_that_all_is_there(old);
}

TEST_CASE("migration: a file whose creation was cut short is undone first") {
  OldDirectory old(kFormat1);
  old.restore({});
  old.disk.add_fault([&old](DiskCall call, const std::string& file) {
    if (call == DiskCall::Sync && file == "parley.db") old.disk.kill();
    return DiskVerdict::Proceed;
  });
  CHECK_THROWS(Connection("/one/parley.db", SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE,
                          old.directory().settings.vfs)
                   .exec("BEGIN; PRAGMA application_id=0x5041524c; PRAGMA user_version=1;"
                         "CREATE TABLE named(x); COMMIT"));
  old.disk.faults.clear();
  REQUIRE(old.disk.files().at("parley.db")->written.size() >= kPage);
  CHECK(old.served().empty());
  CHECK(old.logged("") == 0);
}

TEST_CASE("migration: the files that 0.1 and 0.2 have written keep their rows") {
  const fake::TempDirectory folder;
  const std::string path = folder.path() + "/parley.db";
  std::filesystem::copy_file(
      source_dir() + "/tests/released/" + GENERATE("884505f", "ab116ede") + "/parley.db", path);
  const auto rows_of = [&folder](ReadFile read_file) {
    std::map<RecordKey, Bytes> rows;
    const auto take = [&rows](const RecordKey& key, const Found& found) {
      rows[key] = found.value;
    };
    const auto report =
        read_directory({folder.path(), {}, {}, read_file}, {[](const HintRow&) {}, take});
    CHECK(report->damaged + report->bad_pages + report->bad_rows == 0);
    return rows;
  };
  const auto before = rows_of(migration::read_any_format);
  CHECK_FALSE(before.empty());
  REQUIRE(migration::migrate_database({folder.path(), {}}, nullptr, {}).ok());
  CHECK((rows_of(read_present_format) == before));
}

}  // namespace parley::migration_test
