// How far a node is with the data that it gains while the ring changes, or while it rebuilds
// itself. Counted in slots, as keys are spread evenly over them: one is filled once any record is
// here.
#pragma once

#include <cstdint>

#include "membership/view.h"
#include "repair/anti_entropy/slot_index.h"

namespace parley::repair {

struct Copied {
  std::uint32_t gains = 0, filled = 0;
  // Slots that it owns before and after tell how many of the others can be filled at all.
  std::uint32_t keeps = 0, kept_filled = 0;
};
Copied copied(const membership::View& view, const SlotIndex& index);

}  // namespace parley::repair
