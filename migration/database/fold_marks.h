// The flush marks of formats 2 and 3, in a named value: a range's number u8, and for each range the
// last commit u64 up to which the table has all that the journal holds of it. Pure.
#pragma once

#include <array>
#include <cstdint>

#include "base/bytes.h"
#include "base/codec.h"
#include "storage/run/range.h"

namespace parley::migration {

struct FoldMarks {
  static constexpr const char* kName = "fold";

  std::array<std::uint64_t, storage::kRanges> commits{};

  // Of anything else: no marks, which is always safe.
  static FoldMarks decode(ByteView bytes) {
    ByteReader in(bytes);
    FoldMarks out;
    const auto next = in.number<std::uint8_t>();
    for (std::uint64_t& commit : out.commits) commit = in.number<std::uint64_t>();
    return in.complete() && next < storage::kRanges ? out : FoldMarks{};
  }
};

}  // namespace parley::migration
