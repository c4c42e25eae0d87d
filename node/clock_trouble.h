// Why a node stamps no writes, given how far its clock is ahead of the members'. Pure.
#pragma once

#include <optional>
#include <string>

#include "base/result.h"
#include "base/units.h"

namespace parley::node {

inline std::optional<Error> clock_trouble(std::optional<Duration> off, Duration max_offset) {
  if (!off || std::chrono::abs(*off) <= max_offset) return std::nullopt;
  return Error{ErrorCode::ClockSkew,
               "this node's clock is " + std::to_string(to_millis(std::chrono::abs(*off))) +
                   " ms " + (*off > Duration{0} ? "ahead of" : "behind") +
                   " the members' (membership.max_clock_offset): it stamps no writes"};
}

}  // namespace parley::node
