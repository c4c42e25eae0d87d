// How much data a load has unless --keys says so. A store whose data fits into its memory never
// reads its table and hardly flushes, so figures from such a run say little.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "tools/bench/load/servers.h"

namespace parley::bench {

// The number of keys with which each node holds four times its `storage.memory_bytes`.
// `flags` are those of parleyd, which may set that option.
std::uint64_t keys_beyond_memory(const Sizes& sizes, std::size_t nodes,
                                 const std::vector<std::string>& flags);

}  // namespace parley::bench
