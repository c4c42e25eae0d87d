// RetryAge marks a put or delete of which another attempt may be carried out too. It tells how long
// ago the first of them was sent. Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "base/units.h"

namespace parley {

using RetryAge = std::optional<Duration>;  // nullopt: there is no other attempt so far

// The most that a caller may give. It refuses a time since 1970, even one in seconds.
inline constexpr std::chrono::days kMaxRetryAge{14};

// Messages have the milliseconds plus one, and 0 for a first attempt.
inline std::uint32_t retry_age_code(const RetryAge& age) {
  if (!age) return 0;
  return static_cast<std::uint32_t>(std::clamp<std::int64_t>(to_millis(*age) + 1, 1, UINT32_MAX));
}

inline RetryAge retry_age_from_code(std::uint32_t code) {
  if (code == 0) return std::nullopt;
  return std::chrono::milliseconds(code - 1);
}

}  // namespace parley
