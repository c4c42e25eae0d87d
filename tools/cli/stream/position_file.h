// The file in which `parley watch` keeps its position, with the keyspace and the prefix.
#pragma once

#include <string>

#include "tools/cli/line/command_line.h"

namespace parley::cli {

// Empty: the file is absent or empty. InvalidArgument: it is not that of this watch.
Result<std::string> load_position(const CommandLine& line);
// Atomic and durable.
Status save_position(const CommandLine& line, const std::string& position);

}  // namespace parley::cli
