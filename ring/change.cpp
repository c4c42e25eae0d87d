#include "ring/change.h"

#include <vector>

namespace parley::ring {
namespace {

template <typename Count>
SlotSet slots_between(const Ring& before, const Ring& after, const NodeId& a, const NodeId& b,
                      Count count) {
  const SlotSet later_a = after.common_slots(a, a, count),
                later_b = after.common_slots(b, b, count);
  SlotSet of_a = later_a, of_b = later_b;
  of_a |= before.common_slots(a, a, count);
  of_b |= before.common_slots(b, b, count);
  of_b &= later_a;  // a is to own them
  of_a &= later_b;
  of_a |= of_b;
  return of_a;
}

}  // namespace

std::shared_ptr<const Change> Change::of_all(std::span<const RingRecord> records, bool is_made,
                                             std::uint64_t id, const Build& build) {
  auto change = std::make_shared<Change>();
  change->kind_ = Kind::Factor;
  change->made_ = is_made;
  change->id_ = id;
  std::vector<RingRecord> before(records.begin(), records.end()), after = before;
  for (std::size_t i = 0; i < records.size(); ++i) {
    const RingRecord& record = records[i];
    before[i].set_spreading(false);
    after[i].set_spreading(true);
    if (record.other_rack && change->is_of_factor()) change->kind_ = Kind::Racks;
    if (!record.moves()) continue;
    if (change->is_of_factor() || (change->is_shift() && !record.shifts()) ||
        (record.is_removed() && !change->is_removal())) {
      change->node_ = record.node;
      change->kind_ = record.comes()        ? Kind::Join
                      : record.shifts()     ? Kind::Shift
                      : record.is_removed() ? Kind::Removal
                                            : Kind::Leave;
    }
    if (record.shifts()) (is_made ? before : after)[i].swap_stand();
    before[i].status = record.comes() ? RingStatus::Left : RingStatus::Normal;
    after[i].status = record.goes() ? RingStatus::Left : RingStatus::Normal;
  }
  change->before_ = build(before);
  change->after_ = build(after);
  return change;
}

bool Change::gains(const NodeId& node, Slot slot, std::size_t count) const {
  return will_own(node, slot, count) && !before_->owns(node, slot, count);
}

SlotSet Change::common_slots(const NodeId& a, const NodeId& b, std::size_t count) const {
  return slots_between(*before_, *after_, a, b, count);
}

bool Change::gains(const NodeId& node, Slot slot, Factors factors) const {
  return will_own(node, slot, factors) && !before_->owns(node, slot, factors);
}

SlotSet Change::common_slots(const NodeId& a, const NodeId& b, Factors factors) const {
  return slots_between(*before_, *after_, a, b, factors);
}

}  // namespace parley::ring
