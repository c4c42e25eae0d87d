// A running cluster, and a folder in which a test types shell commands against it.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "tests/process/harness.h"

namespace parley::process_test {

class ScriptCluster : public LocalCluster {
 public:
  explicit ScriptCluster(LocalClusterOptions options) : LocalCluster(std::move(options)) {
    REQUIRE(start());
  }

  // For `sh -e`. `parley` asks node 0 with a long timeout, $PARLEY is the program itself, and $N0,
  // $N1 and so on are the addresses.
  std::vector<std::string> script(const std::string& commands) const {
    std::string text = "cd \"$1\"; export PARLEY=\"$2\" PARLEY_ENDPOINTS=" + address(0) + "\n";
    for (std::size_t i = 0; i < size(); ++i) {
      text += "N" + std::to_string(i) + "=" + address(i) + "\n";
    }
    text += "parley() { \"$PARLEY\" --timeout 50s \"$@\"; }\n" + commands;
    return {"/bin/sh", "-ec", text, "sh", folder_.path(), local::program_folder() + "/parley"};
  }
  RunResult sh(const std::string& commands) const { return local::run(script(commands)); }

  // Their standard output. They must end with this code, and print `text` on standard error.
  std::string ends(const std::string& commands, int code, const std::string& text = "") const {
    const RunResult result = sh(commands);
    CAPTURE(commands, result.out, result.err, text);
    CHECK(result.exit_code == code);
    CHECK(result.err.find(text) != std::string::npos);
    return result.out;
  }
  std::string ok(const std::string& commands) const { return ends(commands, 0); }

  std::string path(const std::string& name) const { return folder_.path() + "/" + name; }
  bool has_file(const std::string& name) const { return std::filesystem::exists(path(name)); }

 private:
  local::ScratchDirectory folder_;
};

}  // namespace parley::process_test
