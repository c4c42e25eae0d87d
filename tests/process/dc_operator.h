// An operator at the command line of a cluster with data centres.
#pragma once

#include "base/split.h"
#include "tests/process/harness.h"

namespace parley::process_test {

struct DcOperator : LocalCluster {
  using LocalCluster::LocalCluster;

  // Checks the exit code of a line at one node, and that it prints all of `words`.
  void type(std::size_t at, const std::string& line, int exit_code = 0,
            std::initializer_list<std::string> words = {}) {
    const RunResult result = cli(at, split(line + " --timeout 60s", " "));
    CAPTURE(line, result.out, result.err);
    REQUIRE(result.exit_code == exit_code);
    for (const std::string& word : words) {
      INFO(word);
      CHECK((result.out + result.err).find(word) != std::string::npos);
    }
  }
  Json ask(std::size_t at, const std::string& line) {
    const JsonResult result = cli_json(*this, at, split(line + " --timeout 60s", " "));
    CAPTURE(line, result.err);
    REQUIRE(result.exit_code == 0);
    return result.json;
  }
  Json centre(std::size_t at, std::size_t place) {
    return ask(at, "dc status").at("dcs").at(place);
  }
  void await_state(std::size_t at, std::size_t place, const std::string& state) {
    INFO(state);
    REQUIRE(eventually(60s, [&] { return centre(at, place).at("state") == state; }));
  }
};

}  // namespace parley::process_test
