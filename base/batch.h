// The limits of an atomic batch, and the op-ids that tell when a batch was first sent. Pure.
#pragma once

#include <optional>

#include "base/ids.h"
#include "base/units.h"

namespace parley {

inline constexpr std::size_t kMaxBatchWrites = 5000;
// A batch reads or writes this many keys at a time, and counts as that many calls at most.
inline constexpr std::size_t kBatchWindow = 100;
inline constexpr std::size_t kMaxBatchBytes = 2_MiB;  // of keys and values

// A UUID of version 8: 48 bits of time, a constant, and 62 bits of `random`.
inline OpId make_batch_id(WallTime first_sent, OpId random) {
  for (std::size_t i = 0; i < 6; ++i)
    random.octets[i] = static_cast<std::uint8_t>(first_sent.millis >> (40 - 8 * i));
  random.octets[6] = 0x8b;
  random.octets[7] = 0xa7;
  random.octets[8] = static_cast<std::uint8_t>((random.octets[8] & 0x3fU) | 0x80U);
  return random;
}

// nullopt: the id was made in another way.
inline std::optional<WallTime> time_of_batch_id(const OpId& id) {
  WallTime time;
  for (std::size_t i = 0; i < 6; ++i) time.millis = time.millis * 256 + id.octets[i];
  constexpr std::int64_t kYear2109 = std::int64_t{1} << 42;
  if (time.millis >= kYear2109 || make_batch_id(time, id) != id) return std::nullopt;
  return time;
}

}  // namespace parley
