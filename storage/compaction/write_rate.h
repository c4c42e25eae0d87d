// How fast records may be written while flushes or compactions are behind. Pure.
//
// The *debt* is 0 while they keep up, and 1 when the memtable or the number of runs is at its
// bound. The rate halves with each twelfth of it. So on any disk the debt settles where writers are
// as fast as the background work, and no speed has to be measured or configured. Writers stand
// still only at the bound.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/units.h"

namespace parley::storage {

// A range with more runs than the first number slows writers, and the second is its bound.
inline constexpr std::size_t kSlowdownRuns = 36, kStopRuns = 60;

inline double debt_between(std::uint64_t value, std::uint64_t from, std::uint64_t to) {
  return static_cast<double>(std::clamp(value, from, to) - from) / static_cast<double>(to - from);
}

// Flushes begin at three quarters of `memory_bytes` at the latest.
inline double flush_debt(std::uint64_t unflushed_bytes, std::uint64_t memory_bytes) {
  const std::uint64_t from = std::max<std::uint64_t>(memory_bytes / 16 * 13, 16_KiB);
  return debt_between(unflushed_bytes, from,
                      from + std::max<std::uint64_t>(memory_bytes / 16 * 7, 1_MiB));
}

inline double compaction_debt(std::size_t runs) {
  return debt_between(runs, kSlowdownRuns, kStopRuns);
}

// In bytes a second, for a debt above 0. Between two halvings it falls in a straight line, which
// every machine computes alike.
inline double write_rate(double debt) {
  if (debt >= 1) return 0;
  const auto halvings = static_cast<int>(12 * debt);
  return static_cast<double>(512_MiB >> halvings) * (1 - (12 * debt - halvings) / 2);
}

}  // namespace parley::storage
