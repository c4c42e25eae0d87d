// A library for LD_PRELOAD: the program's steady clock is as many minutes ahead as the first byte
// of the file $CLOCK_LEAP_FILE says. A test raises that byte to let time pass.
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include <cstdlib>

namespace {

time_t leap_of(clockid_t clock) {
  if (clock != CLOCK_MONOTONIC) return 0;
  static const auto* const minutes = [] {
    const char* path = std::getenv("CLOCK_LEAP_FILE");
    const int file = path != nullptr ? open(path, O_RDONLY) : -1;
    void* byte = mmap(nullptr, 1, PROT_READ, MAP_SHARED, file, 0);
    if (byte == MAP_FAILED) std::abort();
    close(file);
    return static_cast<volatile unsigned char*>(byte);
  }();
  return time_t{60} * *minutes;
}

}  // namespace

extern "C" int clock_gettime(clockid_t clock, timespec* now) noexcept {
  const long result = syscall(SYS_clock_gettime, clock, now);
  if (result == 0) now->tv_sec += leap_of(clock);
  return static_cast<int>(result);
}

// The kernel compares this deadline with its own clock.
extern "C" int pthread_cond_clockwait(pthread_cond_t* condition, pthread_mutex_t* mutex,
                                      clockid_t clock, const timespec* deadline) {
  using Wait = int (*)(pthread_cond_t*, pthread_mutex_t*, clockid_t, const timespec*);
  static const auto wait = reinterpret_cast<Wait>(dlsym(RTLD_NEXT, "pthread_cond_clockwait"));
  const timespec real{deadline->tv_sec - leap_of(clock), deadline->tv_nsec};
  return wait(condition, mutex, clock, &real);
}
