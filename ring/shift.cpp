#include "ring/shift.h"

#include <algorithm>

#include "ring/shares.h"

namespace parley::ring {

bool has_wish(const RingRecord& record, const ShiftWish& wish) {
  const bool shifts =
      record.shifts() && !(record.status == RingStatus::Shifted && record.way.size() == 1);
  const Stand last = shifts ? record.way.back() : record.stand();
  return (wish.rack.empty() || wish.rack == last.rack) &&
         (wish.vnodes == 0 || wish.vnodes == last.slots.size());
}

std::vector<Stand> plan_shift(std::span<const RingRecord> records, const NodeId& node,
                              const ShiftWish& wish, std::size_t count) {
  std::vector<RingRecord> later(records.begin(), records.end());
  const auto at = std::find_if(later.begin(), later.end(),
                               [&node](const RingRecord& record) { return record.node == node; });
  if (at == later.end() || has_wish(*at, wish)) return {};
  const auto whole = Ring::build(records);
  const Ring& ring = whole->of(at->dc);
  const std::size_t vnodes = wish.vnodes == 0 ? at->slots.size() : wish.vnodes;
  if (wish.rack.empty() || wish.rack == at->rack) {
    return {{at->rack, resize_slots(ring, node, vnodes, at->rack)}};
  }
  at->rack = wish.rack;
  at->slots = vnodes == 0 ? std::vector<Slot>()
                          : allocate_slots(ring, node, vnodes, wish.rack, at->machine);
  const Stand last = at->stand();
  if (!swaps_others(ring, Ring::build(later)->of(at->dc), node, count)) return {last};
  return {{wish.rack, {}}, last};
}

}  // namespace parley::ring
