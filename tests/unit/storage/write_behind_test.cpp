#include "storage/disk/write_behind.h"

#include <cerrno>

#include "storage/sqlite/sqlite_checkpoints.h"
#include "storage/sqlite/sqlite_schema.h"
#include "storage/sqlite/sqlite_sync_count.h"
#include "tests/unit/storage/store_case.h"

using namespace parley;
using namespace parley::storage_test;

namespace {

struct CountedSends {
  void write(int pages, std::int64_t step) {
    for (; pages > 0; --pages) behind.wrote((page += step) * kPageBytes, kPageBytes);
  }

  int sends = 0, error = 0;
  WriteBehind behind{[this] {
    ++sends;
    return error;
  }};
  std::int64_t page = 0;
};

}  // namespace

TEST_CASE_METHOD(CountedSends, "write behind: scattered pages leave a portion at a time") {
  write(WriteBehind::kPortion - 1, 2);
  CHECK(sends == 0);
  write(2 * WriteBehind::kPortion + 1, 2);
  CHECK(sends == 3);
}

TEST_CASE_METHOD(CountedSends, "write behind: neighbouring pages are left to the sync") {
  write(100 * WriteBehind::kPortion, 1);
  CHECK(sends == 0);
}

TEST_CASE_METHOD(CountedSends, "write behind: a sync begins a new portion") {
  write(WriteBehind::kPortion - 1, 2);
  behind.synced();
  write(WriteBehind::kPortion - 1, 2);
  CHECK(sends == 0);
}

TEST_CASE("write behind: a checkpoint fails if the disk refused pages, not if the call is absent") {
  const auto [error, fails] = GENERATE(table<int, bool>(
      {{0, false}, {ENOSYS, false}, {EPERM, false}, {EIO, true}, {ENOSPC, true}, {EDQUOT, true}}));
  const fake::TempDirectory directory;
  MetricRegistry metrics;
  int sends = 0;
  // As a file system does that tells of a failure only once.
  const auto send = [&sends, first = error] { return ++sends == 1 ? first : 0; };
  const SyncCountVfs vfs("", send, metrics);
  const auto writing = open_writing(directory.path() + "/parley.db", vfs.name(), Synchronous::Full);
  REQUIRE(writing.ok());
  writing->exec(
      "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1000) "
      "INSERT INTO journal SELECT i, zeroblob(3000) FROM n");
  REQUIRE_FALSE(copy_log(*writing).has_value());
  REQUIRE(sends == 0);
  writing->exec("UPDATE journal SET entries = randomblob(3000) WHERE number % 10 = 0");
  const auto failure = copy_log(*writing);
  CHECK(sends == 100 / WriteBehind::kPortion);
  REQUIRE(failure.has_value() == fails);
  // A lack of room would let the store go on, and take the pages for copied.
  if (fails) CHECK(failure->code == SQLITE_IOERR_FSYNC);
}

TEST_CASE("write behind: the kernel takes the call for a file that another descriptor wrote") {
  StoreCase test;
  test.store.close();
  CHECK(send_pages_of(test.store.directory() + "/parley.db")() == 0);
  CHECK(send_pages_of(test.store.directory() + "/none")() == EBADF);
}
