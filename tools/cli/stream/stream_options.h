// How watch, publish and subscribe are typed.
#pragma once

#include <optional>
#include <string>

#include "tools/cli/line/command_line.h"

namespace CLI {
class App;
}

namespace parley::cli {

struct TypedStream {
  std::optional<std::string> from, position_file, only, exec, exec_timeout, on_failure;
  std::optional<std::uint32_t> limit, attempts;
  bool hex = false;
};

void declare_streams(CLI::App& app, TypedStream& typed, CommandLine& line);
// What is wrong, if anything.
std::optional<std::string> understand_stream(const TypedStream& typed, CommandLine& line);
// watch and subscribe, which must outlast the node that was named.
bool is_stream_verb(const std::string& verb);

}  // namespace parley::cli
