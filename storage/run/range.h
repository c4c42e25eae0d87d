// The ring is cut into 64 equal *ranges*. Each has runs of its own, and is flushed, compacted and
// salvaged by itself.
#pragma once

#include <cstddef>

#include "base/ids.h"

namespace parley::storage {

using RangeNumber = std::size_t;
inline constexpr RangeNumber kRanges = 64;
inline constexpr int kRangeShift = 58;
// No commit or run has a higher number. One that is stored is damaged, and would make counts wrap.
inline constexpr std::uint64_t kMaxSequenceNumber = std::uint64_t{1} << 62;

constexpr RangeNumber range_of(Token token) { return token >> kRangeShift; }
constexpr Token first_token_of(RangeNumber range) { return Token{range} << kRangeShift; }
constexpr Token last_token_of(RangeNumber range) {
  return first_token_of(range) | ((Token{1} << kRangeShift) - 1);
}

}  // namespace parley::storage
