// One run of the program of `watch --exec`. It has a process group of its own, so that a timeout
// ends its children too, and it is killed if parley dies.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/units.h"
#include "tools/cli/stream/stream_end.h"

namespace parley::cli {

struct Program {
  std::vector<std::string> words;  // with its arguments
  std::string path;
  Duration timeout = 60s;
};

inline constexpr std::size_t kMaxVariableBytes = 128_KiB - 1;  // Linux's limit for NAME=VALUE

struct ProgramInput {
  // A variable is unset if it is nullopt, or too long for the system.
  std::map<std::string, std::optional<std::string>> variables;
  Bytes data;  // standard input
};

// Looks through PATH, unless the name has a slash.
Result<std::string> find_program(const std::string& name);

// How it failed, such as "exited with 3"; empty if it succeeded. Error: it could not be started.
Result<std::string> run_program(const Program& program, const ProgramInput& input,
                                const StreamEnd& end);

}  // namespace parley::cli
