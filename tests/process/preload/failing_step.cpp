// A library for LD_PRELOAD that counts the calls by which a program syncs, renames and removes
// files. It is killed before the one with the number $KILL_AT, and stopped before $STOP_AT. The one
// with $FAIL_AT finds a full disk. A file is not renamed while there is one with its name and the
// ending ".hold".
#include <fcntl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <climits>
#include <csignal>
#include <cstdio>
#include <cstdlib>

namespace {

std::atomic<long> steps = 0;

template <typename... Args>
int step(long call, Args... args) {
  const auto is_due = [number = ++steps](const char* name) {
    const char* text = std::getenv(name);
    return text != nullptr && std::strtol(text, nullptr, 10) == number;
  };
  if (is_due("KILL_AT")) std::raise(SIGKILL);
  if (is_due("STOP_AT")) std::raise(SIGSTOP);
  if (!is_due("FAIL_AT")) return static_cast<int>(syscall(call, args...));
  errno = ENOSPC;
  return -1;
}

}  // namespace

extern "C" int fsync(int file) { return step(SYS_fsync, file); }
extern "C" int unlink(const char* path) noexcept { return step(SYS_unlinkat, AT_FDCWD, path, 0); }
extern "C" int rename(const char* from, const char* to) noexcept {
  char hold[PATH_MAX];
  std::snprintf(hold, sizeof hold, "%s.hold", from);
  while (access(hold, F_OK) == 0) usleep(10'000);
  return step(SYS_renameat2, AT_FDCWD, from, AT_FDCWD, to, 0);
}
