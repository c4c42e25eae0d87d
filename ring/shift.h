// Where a node goes on the ring that is to have another weight, or is in another rack now. Pure.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "ring/ring.h"

namespace parley::ring {

inline constexpr std::size_t kVnodesUsual = 64;  // the weight of a node that is given none

struct ShiftWish {
  std::string rack;        // empty: where it is
  std::size_t vnodes = 0;  // its weight; 0: as many as it has
  bool operator==(const ShiftWish&) const = default;
};

// The stand of that member of `records` once it has its wish. In the same rack it only gains keys,
// or only loses some.
Stand plan_shift(std::span<const RingRecord> records, const RingRecord& mover,
                 const ShiftWish& wish);

// Does it have this, or will it once it is where it goes?
bool has_wish(const RingRecord& record, const ShiftWish& wish);

}  // namespace parley::ring
