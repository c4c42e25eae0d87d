// A consistency level as people type it.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"

namespace parley::cli {

std::vector<std::string> level_names();
// "QUORUM" is quorum, and TWO is 2. InvalidArgument with a clear line for what is no level.
Result<std::string> level_word(const std::string& typed);

}  // namespace parley::cli
