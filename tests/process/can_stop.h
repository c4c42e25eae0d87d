// Checks of what `parley can-stop` answers.
#pragma once

#include "tests/process/harness.h"

namespace parley::process_test {

// A busy machine can cause a no, so this waits.
inline void await_can_stop(LocalCluster& cluster, std::size_t ask, std::vector<std::string> words) {
  words.insert(words.begin(), {"can-stop", "--wait", "--timeout", "25s"});
  const RunResult result = cluster.cli(ask, words);
  CAPTURE(ask, words, result.out, result.err);
  REQUIRE(result.exit_code == 0);
  CHECK(result.out.starts_with("yes: "));
}

// The reason may take a while, but no answer before it may be a yes.
inline void check_cannot_stop(LocalCluster& cluster, std::size_t ask,
                              std::vector<std::string> words, const std::string& reason,
                              int exit_code = 1) {
  words.insert(words.begin(), "can-stop");
  RunResult result;
  const bool has_reason = eventually(30s, [&] {
    result = cluster.cli(ask, words);
    return result.exit_code == 0 || (result.out + result.err).find(reason) != std::string::npos;
  });
  CAPTURE(ask, words, reason, result.out, result.err);
  CHECK(has_reason);
  CHECK(result.exit_code == exit_code);
}

}  // namespace parley::process_test
