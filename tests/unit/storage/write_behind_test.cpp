#include "storage/disk/write_behind.h"

#include <cerrno>

#include "storage/disk/linux_file_system.h"
#include "storage/sqlite/sqlite_checkpoints.h"
#include "storage/sqlite/sqlite_schema.h"
#include "storage/sqlite/sqlite_sync_count.h"
#include "tests/unit/storage/store_case.h"

using namespace parley;
using namespace parley::storage_test;

namespace {

struct CountedSends : LinuxFileSystem {
  // As a file system does that tells of a failure only once.
  Errno sync_file_range(int, off_t, off_t, unsigned flags) override {
    if ((flags & SYNC_FILE_RANGE_WRITE) == 0) return 0;
    return ++sends == 1 ? error : 0;
  }
  void write_pages(int pages, std::int64_t step) {
    for (; pages > 0; --pages) behind.wrote((page += step) * kPageBytes, kPageBytes);
  }

  int sends = 0, error = 0;
  const File file{*this, "/dev/null", O_RDONLY};
  WriteBehind behind{file};
  std::int64_t page = 0;
};

}  // namespace

TEST_CASE_METHOD(CountedSends, "write behind: scattered pages leave a portion at a time") {
  write_pages(WriteBehind::kPortion - 1, 2);
  CHECK(sends == 0);
  write_pages(2 * WriteBehind::kPortion + 1, 2);
  CHECK(sends == 3);
}

TEST_CASE_METHOD(CountedSends, "write behind: neighbouring pages are left to the sync") {
  write_pages(100 * WriteBehind::kPortion, 1);
  CHECK(sends == 0);
}

TEST_CASE_METHOD(CountedSends, "write behind: a sync begins a new portion") {
  write_pages(WriteBehind::kPortion - 1, 2);
  behind.synced();
  write_pages(WriteBehind::kPortion - 1, 2);
  CHECK(sends == 0);
}

TEST_CASE("write behind: a checkpoint fails if the disk refused pages, not if the call is absent") {
  const auto [error, fails] = GENERATE(table<int, bool>(
      {{0, false}, {ENOSYS, false}, {EPERM, false}, {EIO, true}, {ENOSPC, true}, {EDQUOT, true}}));
  const fake::TempDirectory directory;
  MetricRegistry metrics;
  CountedSends system;
  system.error = error;
  const SyncCountVfs vfs("", system.file, metrics);
  const auto writing =
      open_writing(system, directory.path() + "/parley.db", vfs.name(), Synchronous::Full);
  REQUIRE(writing.ok());
  writing->exec(
      "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1000) "
      "INSERT INTO journal SELECT i, zeroblob(3000) FROM n");
  REQUIRE_FALSE(copy_log(*writing).has_value());
  REQUIRE(system.sends == 0);
  writing->exec("UPDATE journal SET entries = randomblob(3000) WHERE number % 10 = 0");
  const auto failure = copy_log(*writing);
  CHECK(system.sends == 100 / WriteBehind::kPortion);
  REQUIRE(failure.has_value() == fails);
  // A lack of room would let the store go on, and take the pages for copied.
  if (fails) CHECK(failure->code == SQLITE_IOERR_FSYNC);
}

TEST_CASE("write behind: the kernel takes the call for a file that another descriptor wrote") {
  StoreCase test;
  test.store.close();
  struct : LinuxFileSystem {
    Errno sync_file_range(int file, off_t at, off_t bytes, unsigned flags) override {
      return answers.emplace_back(LinuxFileSystem::sync_file_range(file, at, bytes, flags));
    }
    std::vector<Errno> answers;
  } system;
  for (const char* name : {"/parley.db", "/none"})
    CHECK(File(system, test.store.directory() + name, O_RDONLY).send_pages(0) == 0);
  CHECK(system.answers == std::vector{0, 0, EBADF});
}
