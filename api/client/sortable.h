// Rows sort by the bytes of their keys, so "10" comes before "9". These functions write numbers and
// times as text whose bytes sort as the values do (docs/concepts/partitions.md).
#pragma once

#include <chrono>
#include <concepts>
#include <cstdint>
#include <string>

#include "base/units.h"

namespace parley::client {

// Returns a number as text that sorts as the numbers do. A number from 0 on has 20 digits, whatever
// its type. A negative one is a minus sign, which sorts before all digits, and the 20 digits of
// 2^64 plus the number.
template <std::integral Number>
std::string sortable(Number number) {
  std::string text = std::to_string(static_cast<std::uint64_t>(number));
  text.insert(text.begin(), 20 - text.size(), '0');
  if constexpr (std::signed_integral<Number>) {
    if (number < 0) text.insert(text.begin(), '-');
  }
  return text;
}

// Returns a time in UTC, as "2031-01-05T09:30:00.000Z". It is clamped to the years 0 to 9999.
std::string sortable(WallTime time);
// Returns the same for a time of the system's clock, rounded down to the millisecond.
template <typename Unit>
std::string sortable(std::chrono::sys_time<Unit> time) {
  return sortable(
      WallTime{std::chrono::floor<std::chrono::milliseconds>(time).time_since_epoch().count()});
}

}  // namespace parley::client
