// Flushes on disks that fail, and starts on files that do not fit the manifest.
#include <filesystem>
#include <fstream>

#include "storage/run/run_files.h"
#include "tests/fake/fault_vfs.h"
#include "tests/fake/run_rot.h"
#include "tests/unit/storage/raw_database.h"
#include "tests/unit/storage/store_case.h"

namespace parley::storage_test {
namespace {

struct FlushCase : StoreCase {
  FlushCase() {
    vfs.attach(store.settings());
    store.settings().synchronous = Synchronous::Full;
    use_the_table();
    REQUIRE(update(nth(0), put("first")).ok());
    await_flush();
  }
  ~FlushCase() { store.close(); }
  std::string path(const std::string& name) const { return store.directory() + "/" + name; }
  std::vector<RunName> runs() const { return RunFiles({}, store.directory(), 1).list(); }

  fake::FaultVfs vfs;
};

TEST_CASE_METHOD(FlushCase, "flush: it leaves no file and comes again (no room for run or row)") {
  const auto fault = GENERATE(fake::Fault{VfsFile::Other, VfsCall::Write, VfsVerdict::NoSpace},
                              fake::Fault{VfsFile::Wal, VfsCall::Write, VfsVerdict::NoSpace, 2});
  vfs.inject(fault);
  REQUIRE(update(nth(0), put("second")).ok());
  world.run_for(1200ms);
  CHECK((vfs.faults() > 1 && vfs.faults() < 20));
  CHECK(runs().size() == 1);
  CHECK(metric("parley_store_flushes_total") == 1);
  CHECK(metric("parley_store_fsyncs_total{file=\"run\"}") >= 2);
  CHECK(get(nth(0))->value == "second");
  vfs.heal();
  world.run_for(1s);
  CHECK(metric("parley_store_unfolded_bytes") == 0);
  CHECK(get(nth(0))->value == "second");
}

TEST_CASE_METHOD(FlushCase, "flush: writes are refused at the memtable's bound (only runs fail)") {
  vfs.inject({VfsFile::Other, VfsCall::Write, VfsVerdict::NoSpace});
  int written = 0;
  for (int i = 1; i < 40; ++i) {
    store->update(nth(i), put(Bytes(100_KiB, 'v')), Durability::Fsync,
                  [&written](const Result<Updated>& result) { written += result ? 1 : 0; });
    world.run_for(170ms);
  }
  CHECK(written > 5);
  CHECK(metric("parley_store_unfolded_bytes") < 1400_KiB);
  vfs.heal();
  world.run_for(1s);
  CHECK(update(nth(0), put("later")).ok());
}

TEST_CASE_METHOD(FlushCase, "flush: a failed write or sync ends the store, and loses nothing") {
  store.settings().synchronous = Synchronous::Full;
  store.reopen();
  vfs.inject({VfsFile::Other, GENERATE(VfsCall::Write, VfsCall::Sync), VfsVerdict::Fail, 1, 1});
  REQUIRE(update(nth(0), put("second")).ok());
  world.run_for(1s);
  REQUIRE(store.fatal().has_value());
  CHECK(metric("parley_store_flushes_total") == 0);
  store.reopen();
  CHECK(get(nth(0))->value == "second");
}

TEST_CASE_METHOD(FlushCase, "flush: an erasure that replaces no digest still hides a damage mark") {
  REQUIRE(fake::rot_values(store.directory()) == 1);
  REQUIRE(get(nth(0))->condition == Condition::Damaged);
  await_flush();
  REQUIRE(update(nth(0), EraseIf{0})->changed);
  await_flush();
  CHECK(get(nth(0))->condition == Condition::Missing);
}

TEST_CASE_METHOD(FlushCase, "flush: a new key needs no read once the filters are cached") {
  store.settings().glances = false;
  store.reopen();
  CHECK(store->known(nth(1)) == nullptr);
  REQUIRE(get(nth(0)).ok());
  bool is_decided = false;
  const auto decide = [&is_decided](const Found&) {
    is_decided = true;
    return std::optional<Bytes>("new");
  };
  store->update(record_key("same token", nth(0).token), decide, Durability::Fsync, [](auto) {});
  CHECK(is_decided);
  world.run_for(0ms);
}

TEST_CASE_METHOD(FlushCase, "start: it deletes the runs that are not entered, and no other file") {
  const std::vector<RunName> entered = runs();
  store.settings().batch_time = [] { return 1ms; };
  store.reopen();
  store->update(nth(0), put("second"), Durability::Fsync, [](auto) {});
  REQUIRE(world.run_until([this] { return runs().size() == 2; }, 1s));
  vfs.inject({VfsFile::Wal, VfsCall::Write, VfsVerdict::Fail});
  store.close();
  vfs.heal();
  std::ofstream(path("runs/05-77.db")) << "half written";
  std::ofstream(path("runs/notes.txt")) << "not ours";
  REQUIRE(runs().size() == 3);
  store.open();
  CHECK(runs() == entered);
  CHECK(std::filesystem::exists(path("runs/notes.txt")));
  CHECK(store->known(nth(0))->value == "second");
}

TEST_CASE_METHOD(FlushCase, "start: files that do not fit together are damage, and all stay") {
  namespace fs = std::filesystem;
  const std::string database = path("parley.db"), run = runs().at(0).path();
  store.close();
  fs::copy_file(database, path("copy"));
  store.open();
  REQUIRE(update(nth(1000), put("second")).ok());
  await_flush();
  store.close();
  std::string words = "runs beside it";
  SECTION("the database is missing") { fs::remove(database); }
  SECTION("the database is empty") { fs::resize_file(database, 0); }
  SECTION("the database is an old copy") { fs::rename(path("copy"), database); }
  SECTION("a run is missing") { fs::remove(path(words = run)); }
  SECTION("a run is cut") { fs::resize_file(path(words = run), 4096); }
  SECTION("a row of the manifest is damaged") {
    raw_sql(database,
            GENERATE("DELETE FROM manifest WHERE range=63", "UPDATE manifest SET digest=1"));
    words = "of the manifest";
  }
  const std::vector<RunName> before = runs();
  const Status opened = store.try_open();
  REQUIRE_FALSE(opened.ok());
  CHECK(opened.error().code == ErrorCode::Damaged);
  CHECK(opened.error().message.find(words) != Bytes::npos);
  CHECK(runs() == before);
}

}  // namespace
}  // namespace parley::storage_test
