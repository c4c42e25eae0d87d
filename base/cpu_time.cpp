#include "base/cpu_time.h"

#include <ctime>

#include "base/check.h"

namespace parley {

Duration thread_cpu_time() {
  timespec used{};
  PARLEY_CHECK(clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used) == 0);
  return std::chrono::seconds(used.tv_sec) + Duration(used.tv_nsec);
}

}  // namespace parley
