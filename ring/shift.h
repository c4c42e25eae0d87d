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

// Its stands from the next one to the last; empty: it has what is wished. `count`: the replication
// factor.
//
// On each step it only gains keys or only loses them, as far as any one key is concerned: a change
// replaces one owner of a key, and the others must be enough whatever becomes of the node that
// shifts. Another rack would at times have it stay an owner beside another co-owner. Then it first
// gives away all that it has (docs/internals/consent.md).
std::vector<Stand> plan_shift(std::span<const RingRecord> records, const NodeId& node,
                              const ShiftWish& wish, std::size_t count);

// It is half-way to another rack, and owns nothing: a node that is lost can be removed first.
inline bool rests(const RingRecord& record) {
  return record.status == RingStatus::Shifting && record.slots.empty();
}

// Does it have this, or will it once it is where it goes?
bool has_wish(const RingRecord& record, const ShiftWish& wish);

}  // namespace parley::ring
