// The order in which a store on real files calls the kernel. This program's own pwrite, fdatasync
// and fsync take the place of the C library's, also for SQLite.
#include <sys/syscall.h>
#include <unistd.h>

#include <filesystem>

#include "storage/salvage/data_files.h"
#include "tests/unit/storage/store_case.h"

using namespace parley;
using namespace parley::storage_test;

namespace {

using KernelCalls = std::vector<std::string>;
thread_local KernelCalls* kernel_calls = nullptr;

// Repetitions count once.
void note_kernel_call(const char* call, int descriptor) {
  if (kernel_calls == nullptr) return;
  const auto path = std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(descriptor));
  const std::string name = path.filename();
  const std::string text = call + (name.starts_with("parley-test-") ? "." : name);
  if (kernel_calls->empty() || kernel_calls->back() != text) kernel_calls->push_back(text);
}

struct TracedStore : StoreCase {
  TracedStore() {
    store.settings().synchronous = Synchronous::Full;
    store.settings().copies_named = true;
    use_the_table();
    kernel_calls = &calls;
  }
  ~TracedStore() { kernel_calls = nullptr; }

  KernelCalls calls;
};

}  // namespace

extern "C" ssize_t pwrite(int file, const void* bytes, size_t count, off_t at) {
  note_kernel_call("write ", file);
  return syscall(SYS_pwrite64, file, bytes, count, at);
}
extern "C" int fdatasync(int file) {
  note_kernel_call("sync ", file);
  return static_cast<int>(syscall(SYS_fdatasync, file));
}
extern "C" int fsync(int file) {
  note_kernel_call("sync ", file);
  return static_cast<int>(syscall(SYS_fsync, file));
}

TEST_CASE_METHOD(TracedStore,
                 "system calls: a flush syncs its files and folders before its commit") {
  REQUIRE(put_named("name", "value").ok());  // SQLite syncs the directory with its first commit
  const auto calls_of_flush = [this](const Bytes& value) {
    calls.clear();
    REQUIRE(update(nth(0), put(value)).ok());
    await_flush();
    std::erase(calls, "write parley.db-wal");  // some builds of SQLite use other calls for that
    calls.erase(std::unique(calls.begin(), calls.end()), calls.end());
    return calls;
  };
  const std::string commit = "sync parley.db-wal";
  CHECK(calls_of_flush("first") ==
        KernelCalls{commit, "sync .", "write 00-1.db", "sync 00-1.db", "sync runs", commit});
  CHECK(calls_of_flush("second") == KernelCalls{commit, "write 00-2.keys", "sync 00-2.keys",
                                                "write 00-2.db", "sync 00-2.db", "sync runs",
                                                commit});
}

TEST_CASE_METHOD(TracedStore,
                 "system calls: a file is synced before its rename, and its folder too") {
  REQUIRE(put_named("name", "value").ok());
  calls.erase(calls.begin(), std::ranges::find(calls, "write parley.db.named.new"));
  CHECK(calls == KernelCalls{"write parley.db.named.new", "sync parley.db.named.new", "sync ."});
}

TEST_CASE_METHOD(TracedStore, "system calls: the salvage syncs each folder that it changes") {
  const DataFiles files({}, store.directory());
  files.make_folder("a/b");
  CHECK(std::exchange(calls, {}) == KernelCalls{"sync .", "sync a"});
  files.create("a/b/file");
  files.rename("a/b/file", "file");
  CHECK(std::exchange(calls, {}) == KernelCalls{"sync .", "sync b"});
  files.remove("file");
  CHECK(calls == KernelCalls{"sync ."});
}
