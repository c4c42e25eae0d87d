// The files in tools/package/containers, used as docs/operate/containers.md says. They are YAML, so
// the steps are in Python: deploy/scenario.py.
#include <chrono>

#include "tests/catch.h"
#include "tests/paths.h"
#include "tests/skip.h"
#include "tools/local/process.h"

using namespace parley;

namespace {

void check_deployment(const std::string& heading) {
  if (local::run({"unshare", "--net", "--mount", "true"}).exit_code != 0)
    return report_skip("needs root to make namespaces");
  const char* tools = "/usr/bin/python3 -c 'import yaml' && ip -V && curl -V && redis-cli -v";
  if (local::run({"sh", "-c", tools}).exit_code != 0)
    return report_skip("needs python3-yaml, iproute2, curl and redis-tools");
  const local::ScratchDirectory scratch;
  // All its processes, mounts and links end with these namespaces.
  const auto result =
      local::run({"unshare", "--net", "--pid", "--mount-proc", "--kill-child", "/usr/bin/python3",
                  "-B", source_dir() + "/tests/process/deploy/scenario.py", heading,
                  binary_dir() + "/bin", scratch.path()},
                 {}, std::chrono::minutes(3));
  INFO(result.out << result.err);
  CHECK(result.exit_code == 0);
}

}  // namespace

TEST_CASE("deploy: three secured nodes serve by name, also after restarts (Compose)", "[deploy]") {
  check_deployment("Docker Compose");
}

TEST_CASE("deploy: three secured nodes serve by name, also after restarts (Kubernetes)",
          "[deploy]") {
  check_deployment("Kubernetes");
}
