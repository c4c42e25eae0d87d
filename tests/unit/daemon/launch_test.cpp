// What a program that is started on this machine inherits.
#include <fcntl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/catch.h"
#include "tools/local/launch.h"

namespace parley {
namespace {

TEST_CASE("launch: a program gets none of the launcher's descriptors, however high") {
  const int held = fcntl(STDERR_FILENO, F_DUPFD, 300);
  REQUIRE(held >= 300);
  const pid_t child =
      local::launch({{"test", "-e", "/proc/self/fd/" + std::to_string(held)}, "", ""});
  int status = 0;
  CHECK((waitpid(child, &status, 0) == child && WIFEXITED(status) && WEXITSTATUS(status) == 1));
  close(held);
}

}  // namespace
}  // namespace parley
