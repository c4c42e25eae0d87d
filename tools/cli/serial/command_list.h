// The commands of `parley apply`. All that is known of them comes from values/table.h.
#pragma once

#include <string>
#include <vector>

#include "base/command.h"
#include "base/result.h"
#include "tools/cli/line/typed_words.h"

namespace parley::cli {

std::vector<std::string> command_names();
std::string commands_help();

// The checked commands after the key, or those on standard input if "-" stands there.
Result<std::vector<Command>> read_commands(const TypedWords& words, bool is_input_taken);

}  // namespace parley::cli
