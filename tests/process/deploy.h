// Runs a script of deploy/ in namespaces of its own.
#pragma once

#include <chrono>
#include <string>

#include "tests/catch.h"
#include "tests/paths.h"
#include "tests/skip.h"
#include "tools/local/process.h"

namespace parley::process_test {

inline void check_deployment(const std::string& script, const std::string& argument) {
  if (local::run({"unshare", "--net", "--mount", "true"}).exit_code != 0)
    return report_skip("needs root to make namespaces");
  const char* tools = "/usr/bin/python3 -c 'import yaml' && ip -V && curl -V && redis-cli -v";
  if (local::run({"sh", "-c", tools}).exit_code != 0)
    return report_skip("needs python3-yaml, iproute2, curl and redis-tools");
  const local::ScratchDirectory scratch;
  // All its processes, mounts and links end with these namespaces.
  const auto result =
      local::run({"unshare", "--net", "--pid", "--mount-proc", "--kill-child", "/usr/bin/python3",
                  "-B", source_dir() + "/tests/process/deploy/" + script, argument,
                  binary_dir() + "/bin", scratch.path()},
                 {}, std::chrono::minutes(6));
  INFO(result.out << result.err);
  CHECK(result.exit_code == 0);
}

}  // namespace parley::process_test
