// What the choice of compactions knows of a range, all of it from the heads of its runs. Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "base/units.h"

namespace parley::storage {

struct RunShape {
  std::uint64_t file_bytes = 0;
  // Both before compression: all entries, and how they change what is live in the range.
  std::uint64_t bytes = 0;
  std::int64_t live_bytes = 0;
  bool has_erasures = false;
  bool has_rot = false;
  std::uint64_t id = 0;
  std::uint64_t seeks = 0;  // by pages of partitions that had to read a newer run too
};

struct RangeShape {
  // What a file takes beyond its entries, roughly.
  static constexpr std::uint64_t kFileOverhead = 8_KiB;

  std::vector<RunShape> runs;  // from new to old
  bool is_requested = false;   // to be merged whole

  std::uint64_t sum(std::uint64_t RunShape::*field) const {
    std::uint64_t total = 0;
    for (const RunShape& run : runs) total += run.*field;
    return total;
  }
  // The entries that a merge of all runs would keep.
  std::uint64_t live_bytes() const {
    if (runs.empty()) return 0;
    std::int64_t live = 0;
    for (const RunShape& run : runs) live += run.live_bytes;
    if (const RunShape& oldest = runs.back(); !oldest.has_erasures) {
      live += static_cast<std::int64_t>(oldest.bytes) - oldest.live_bytes;
    }
    return std::min(static_cast<std::uint64_t>(std::max<std::int64_t>(live, 0)),
                    sum(&RunShape::bytes));
  }
  // What that merge would drop. Its result has none.
  std::uint64_t garbage_bytes() const { return sum(&RunShape::bytes) - live_bytes(); }
  std::uint64_t needless_file_bytes() const {
    return runs.empty() ? 0 : (runs.size() - 1) * kFileOverhead;
  }
  // The room that it needs. Perhaps only the garbage compresses well.
  std::uint64_t merged_file_bytes() const {
    const std::uint64_t files = sum(&RunShape::file_bytes), bytes = sum(&RunShape::bytes);
    if (bytes == 0) return files;
    const double ratio =
        std::clamp(static_cast<double>(files) / static_cast<double>(bytes), 1., 2.);
    const auto live = static_cast<std::uint64_t>(static_cast<double>(live_bytes()) * ratio);
    return std::min(files, live + live / 8 + 2 * kFileOverhead);
  }
};

}  // namespace parley::storage
