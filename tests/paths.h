// Where this clone and its build are. Only paths.cpp is compiled with them, so that ccache can
// share all other tests between clones.
#pragma once

#include <string>

namespace parley {

std::string source_dir();
std::string binary_dir();

}  // namespace parley
