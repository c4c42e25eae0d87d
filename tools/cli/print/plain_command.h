// Commands that stand at the end of a line, or in JSON.
#pragma once

#include "base/command_text.h"

namespace parley::cli {

// As command_text(), without the backticks.
inline std::string plain_command(std::string_view verb, const std::vector<std::string>& arguments,
                                 const std::vector<std::string>& options = {}) {
  const std::string text = command_text(verb, arguments, options);
  return text.substr(1, text.size() - 2);
}

}  // namespace parley::cli
