#include "storage/sqlite/sqlite_no_wait.h"

#include <sqlite3.h>
#include <sys/uio.h>
#include <unistd.h>

#include <cerrno>

namespace parley::storage {
namespace {

thread_local NoWait* no_wait = nullptr;

}  // namespace

// SQLite does not tell its file descriptors, but lets a program replace the calls that use them.
struct NoWaitCall {
  static ssize_t read(int fd, void* to, std::size_t size, off64_t offset) {
    if (no_wait == nullptr) return pread64(fd, to, size, offset);
    if (no_wait->reads_left_-- > 0) {
      const iovec piece{to, size};
      const ssize_t got = preadv64v2(fd, &piece, 1, offset, RWF_NOWAIT);
      if (got > 0) return got;  // Linux 5.9 and 5.10 say 0 also where the file goes on
      if (got < 0 && errno != EAGAIN && errno != EINTR) no_wait->unsupported_ = true;
    }
    errno = EAGAIN;
    return -1;
  }
};

bool NoWait::prepare() {
  static const bool replaced = [] {
    sqlite3_vfs* const files = sqlite3_vfs_find("unix");
    if (files == nullptr || files->iVersion < 3) return false;
    const auto replace = [files](const char* name) {
      return files->xGetSystemCall(files, name) != nullptr &&
             files->xSetSystemCall(files, name,
                                   reinterpret_cast<sqlite3_syscall_ptr>(&NoWaitCall::read)) ==
                 SQLITE_OK;
    };
    const bool has_wide_offsets = sizeof(off_t) == sizeof(off64_t);
    const bool plain = has_wide_offsets && replace("pread");
    return replace("pread64") || plain;
  }();
  return replaced;
}

NoWait::NoWait(int reads_most) : reads_left_(reads_most) { no_wait = this; }

NoWait::~NoWait() { no_wait = nullptr; }

}  // namespace parley::storage
