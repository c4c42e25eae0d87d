// How many bytes of changed keys each node may keep for the feed of one keyspace.
#pragma once

#include <cstdint>

#include "base/units.h"

namespace parley {

inline constexpr std::uint64_t kDefaultFeedBytes = 64_MiB;
inline constexpr std::uint64_t kMinFeedBytes = 1_KiB, kMaxFeedBytes = 65536_MiB;
inline constexpr const char* kFeedSizes = "1KiB to 64GiB";

}  // namespace parley
