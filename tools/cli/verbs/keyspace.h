// What other verbs know of keyspaces.
#pragma once

#include <cstdint>

namespace parley::cli {

// The largest that nodes accept.
inline constexpr std::uint32_t kMaxReplicationFactor = 7;

}  // namespace parley::cli
