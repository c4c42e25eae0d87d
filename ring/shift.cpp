#include "ring/shift.h"

namespace parley::ring {

bool has_wish(const RingRecord& record, const ShiftWish& wish) {
  const Stand last = record.status == RingStatus::Shifting ? record.way.front() : record.stand();
  return (wish.rack.empty() || wish.rack == last.rack) &&
         (wish.vnodes == 0 || wish.vnodes == last.slots.size());
}

Stand plan_shift(std::span<const RingRecord> records, const RingRecord& mover,
                 const ShiftWish& wish) {
  if (has_wish(mover, wish)) return mover.stand();
  const auto whole = Ring::build(records);
  const Ring& ring = whole->of(mover.dc);
  const std::size_t vnodes = wish.vnodes == 0 ? mover.slots.size() : wish.vnodes;
  if (wish.rack.empty() || wish.rack == mover.rack)
    return {mover.rack, resize_slots(ring, mover.node, vnodes, mover.rack)};
  if (vnodes == 0) return {wish.rack, {}};
  return {wish.rack, allocate_slots(ring, mover.node, vnodes, wish.rack, mover.machine)};
}

}  // namespace parley::ring
