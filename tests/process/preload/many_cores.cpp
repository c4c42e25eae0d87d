// A library for LD_PRELOAD: the program is told that it may run on 32 cores.
#include <sched.h>

extern "C" int sched_getaffinity(pid_t, size_t size, cpu_set_t* allowed) noexcept {
  CPU_ZERO_S(size, allowed);
  for (size_t core = 0; core < 32; ++core) CPU_SET_S(core, size, allowed);
  return 0;
}
