// Records that only runs have, read on the loop where that needs no wait.
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/uio.h>
#include <unistd.h>

#include "storage/read/reader.h"
#include "tests/skip.h"
#include "tests/unit/storage/read_case.h"

using namespace parley;
using namespace parley::storage_test;

namespace {

constexpr int kRunRecords = 100;

// A store that has just started, with all its records in one run.
struct OneRunStore : ReadCase {
  explicit OneRunStore(std::size_t value_bytes) : value(incompressible(value_bytes)) {
    for (int i = 0; i < kRunRecords; ++i) REQUIRE(update(nth(i), put(value)).ok());
    REQUIRE(store.options().memory_bytes.set(0).ok());
    move_to_runs();
    const std::filesystem::directory_iterator run(store.directory() + "/runs");
    file = ::open(run->path().c_str(), O_RDONLY | O_CLOEXEC);
    REQUIRE(file >= 0);
    if (!tells_of_waits())
      report_skip("this file system allows no inline reads, so only the pool is tested");
  }
  ~OneRunStore() {
    store.close();
    ::close(file);
  }

  // Not every file system can.
  bool tells_of_waits() const {
    char byte = 0;
    const iovec piece{&byte, 1};
    REQUIRE(::pread(file, &byte, 1, 0) == 1);
    return ::preadv2(file, &piece, 1, 0, RWF_NOWAIT) == 1;
  }
  // False: the kernel keeps them, as in a file system that is in memory.
  bool drop_cached_pages() const {
    REQUIRE(::fdatasync(file) == 0);
    REQUIRE(::posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED) == 0);
    void* const first = ::mmap(nullptr, 1, PROT_READ, MAP_SHARED, file, 0);
    unsigned char is_cached = 1;
    REQUIRE(::mincore(first, 1, &is_cached) == 0);
    ::munmap(first, 1);
    return (is_cached & 1) == 0;
  }

  const Bytes value;
  int file = -1;
};

}  // namespace

TEST_CASE("inline reads: a turn of the loop has a few, and the pool brings the rest") {
  OneRunStore test(100);
  int at_once = 0, answered = 0;
  for (int i = 0; i < kRunRecords; ++i) {
    const Found* const found = test.store->known(nth(i));
    at_once += found != nullptr && found->value == test.value ? 1 : 0;
    test.store->get(nth(i), [&](const Result<Found>& got) {
      answered += got.ok() && got->value == test.value ? 1 : 0;
    });
  }
  CHECK(at_once == (test.tells_of_waits() ? Reader::kInlineReadsPerTurn : 0));
  REQUIRE(test.world.run_until([&] { return answered == kRunRecords; }, 1s));
  CHECK((test.store->known(nth(0)) != nullptr) == test.tells_of_waits());
}

TEST_CASE("inline reads: an update does not pass one that waits for the pool") {
  OneRunStore test(100);
  for (int i = 1; i <= Reader::kInlineReadsPerTurn; ++i) (void)test.store->known(nth(i));
  // The turn ends, and the second update comes, before the pool has run.
  test.loop.post([&] {
    test.store->update(nth(0), put("second"), Durability::Fsync, [](const Result<Updated>&) {});
  });
  REQUIRE(test.update(nth(0), put("first")).ok());
  test.world.run_for(0ms);
  CHECK(test.get(nth(0))->value == "second");
}

TEST_CASE("inline reads: a large record is left to the pool") {
  OneRunStore test(96_KiB);
  CHECK(test.store->known(nth(7)) == nullptr);
  CHECK(test.get(nth(7))->value == test.value);
}

TEST_CASE("inline reads: the digest of a large record is known after a start, without its value") {
  OneRunStore test(96_KiB);
  if (!test.tells_of_waits()) return;
  REQUIRE(test.store.options().memory_bytes.set(1_MiB).ok());
  test.store.reopen();
  if (GENERATE(false, true)) CHECK(test.store->known(nth(7)) == nullptr);  // as a coordinator
  CHECK(test.store->known_digest(nth(7)) == record_digest(nth(7).key, test.value));
  CHECK(test.metric("parley_store_run_read_bytes_total") < 32_KiB);
  REQUIRE(test.update(nth(7), put("new")).ok());
  CHECK(test.store->known_digest(nth(7)) == 0);
}

TEST_CASE("inline reads: they do not wait for the disk") {
  OneRunStore test(900);
  // A quick disk may have a page before the kernel looks again, but not each time.
  bool refused = false, dropped = true;
  for (int i = 0; i < kRunRecords && dropped && !refused; i += 5) {
    dropped = test.drop_cached_pages();
    refused = test.store->known(nth(i)) == nullptr;
    CHECK(test.get(nth(i))->value == test.value);
  }
  if (!dropped) report_skip("this file system keeps its pages in memory");
  CHECK((refused || !dropped));
  CHECK_FALSE(test.store.fatal().has_value());
}
