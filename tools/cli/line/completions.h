// What Tab offers in a shell.
#pragma once

#include <string>
#include <vector>

#include "tools/cli/line/verb.h"

namespace parley::cli {

// What may stand where `prefix` does, after these words (without the program's name), sorted.
std::vector<std::string> completions(const Verb& tree, const std::vector<std::string>& before,
                                     const std::string& prefix,
                                     const std::vector<std::string>& keyspaces);

}  // namespace parley::cli
