#include "tests/paths.h"

namespace parley {

std::string source_dir() { return PARLEY_SOURCE_DIR; }
std::string binary_dir() { return PARLEY_BINARY_DIR; }

}  // namespace parley
