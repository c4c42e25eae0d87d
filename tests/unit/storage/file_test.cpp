// What File and RunFile make of the answers of the system.
#include <deque>

#include "storage/disk/linux_file_system.h"
#include "tests/unit/storage/run_case.h"

using namespace parley;
using namespace parley::run_test;

namespace {

// Its next calls fail with `errors`, where 0 lets one pass. No call moves over 1,000 bytes.
struct ScriptedFiles : LinuxFileSystem {
  Errno next_error() {
    if (errors.empty()) return 0;
    const Errno error = errors.front();
    errors.pop_front();
    return error;
  }
  int open(const std::string& path, int flags) override {
    const Errno error = next_error();
    return error != 0 ? -error : LinuxFileSystem::open(path, flags);
  }
  ssize_t read(int file, off_t at, std::span<char> into, Wait) override {
    if (const Errno error = next_error()) return -error;
    into = into.first(std::min<std::size_t>(into.size(), 1000));
    if (at <= bad_byte && bad_byte < at + std::ssize(into)) return -EIO;
    return LinuxFileSystem::read(file, at, into, Wait::Yes);
  }
  ssize_t write(int file, off_t at, ByteView bytes) override {
    const Errno error = next_error();
    return error != 0 ? -error : LinuxFileSystem::write(file, at, bytes.substr(0, 1000));
  }
  Errno fsync(int) override { return next_error(); }
  Errno fdatasync(int) override { return next_error(); }
  Errno sync_file_range(int, off_t, off_t, unsigned) override { return send_error; }
  SqliteSettings settings() {
    SqliteSettings out;
    out.file_system = this;
    return out;
  }

  std::deque<Errno> errors;
  Errno send_error = 0;
  off_t bad_byte = -1;
};

struct ScriptedRun {
  ScriptedRun() { file->write(0, bytes); }
  // SQLite's code of what `call` throws, or 0.
  int code_of(std::deque<Errno> errors, const std::function<void()>& call) {
    system.errors = std::move(errors);
    try {
      call();
      return 0;
    } catch (const SqliteError& error) {
      return error.code;
    }
  }

  ScriptedFiles system;
  RunCase runs{system.settings()};
  const std::unique_ptr<RunFile> file = runs.files.create({0, 1});
  Random random{1};
  Bytes bytes = noise(random, 3 * kRunPageBytes), got = Bytes(bytes.size(), '?');
};

}  // namespace

TEST_CASE_METHOD(ScriptedRun, "file: short and interrupted calls are completed") {
  CHECK(code_of({EINTR, 0, EINTR}, [&] { file->write(7, bytes); }) == 0);
  CHECK(code_of({EINTR, 0, EINTR}, [&] { file->read(7, got, Wait::Yes); }) == 0);
  CHECK((got == bytes));
  CHECK(code_of({EINTR, EMFILE, ENFILE}, [&] { runs.files.open({0, 1}); }) == 0);
}

TEST_CASE_METHOD(ScriptedRun, "file: a bad sector of a run costs only its page") {
  system.bad_byte = kRunPageBytes + 2000;
  got.resize(bytes.size() - 100);
  REQUIRE(file->read(100, got, Wait::Yes));
  CHECK((got == bytes.replace(kRunPageBytes, kRunPageBytes, kRunPageBytes, '\0').substr(100)));
}

TEST_CASE_METHOD(ScriptedRun, "file: errors are told apart as damage, lack of room and failure") {
  CHECK(code_of({}, [&] { file->read(1, got, Wait::Yes); }) == SQLITE_CORRUPT);
  CHECK(code_of({}, [&] { runs.files.open({0, 2}); }) == SQLITE_CORRUPT);
  CHECK(code_of({EACCES}, [&] { runs.files.open({0, 1}); }) == SQLITE_CANTOPEN);
  CHECK(code_of({ENOMEM}, [&] { file->read(0, got, Wait::Yes); }) == SQLITE_IOERR_READ);
  for (const Errno error : {ENOSPC, EDQUOT, EFBIG})
    CHECK(code_of({0, error}, [&] { file->write(0, bytes); }) == SQLITE_FULL);
  CHECK(code_of({EIO}, [&] { file->sync(); }) == SQLITE_IOERR_FSYNC);
  CHECK(code_of({0, EIO}, [&] { runs.files.sync_folder(); }) == SQLITE_IOERR_DIR_FSYNC);
  CHECK(code_of({0, EINVAL}, [&] { runs.files.sync_folder(); }) == 0);
  system.send_error = ENOSYS;
  CHECK(code_of({}, [&] { file->write(1_MiB, "x"); }) == 0);
  system.send_error = EIO;
  CHECK(code_of({}, [&] { file->write(3_MiB, "x"); }) == SQLITE_IOERR_WRITE);
}

TEST_CASE_METHOD(ScriptedRun, "file: inline reads end for good only if the system has none") {
  const std::span part(got.data(), 10);
  CHECK_FALSE(file->read(0, got, Wait::No));  // it is short
  for (const Errno error : {EAGAIN, EINTR, EIO, EOPNOTSUPP}) {
    system.errors = {error};
    CHECK_FALSE(file->read(0, part, Wait::No));
    CHECK(file->read(0, part, Wait::No) == (error != EOPNOTSUPP));
  }
}
