// A value that stands for several equal puts has a list of versions, separated by commas.
#pragma once

#include <cstddef>

namespace parley::values {

// Readers are told only the first so many, so a condition need not name the others.
inline constexpr std::size_t kMaxListedVersions = 16;

}  // namespace parley::values
