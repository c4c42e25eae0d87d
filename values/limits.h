// Limits of commands that protocols check by themselves, to name their own parameter.
#pragma once

#include <cstdint>

namespace parley::values {

inline constexpr std::uint32_t kMaxIdsAtOnce = 65536;

}  // namespace parley::values
