#include "ring/change.h"

#include <algorithm>
#include <optional>
#include <vector>

#include "base/codec.h"
#include "base/hash.h"
#include "ring/shift.h"

namespace parley::ring {
namespace {

// With the one that moves at this stand, or without it, whatever it owns at the moment.
std::vector<RingRecord> records_with(std::span<const RingRecord> records, const NodeId& node,
                                     const std::optional<Stand>& stand) {
  std::vector<RingRecord> out(records.begin(), records.end());
  for (RingRecord& record : out) {
    if (record.node != node) continue;
    record.status = stand ? RingStatus::Normal : RingStatus::Left;
    if (!stand) continue;
    record.rack = stand->rack;
    record.slots = stand->slots;
  }
  return out;
}

using Rings = std::vector<std::shared_ptr<const Ring>>;

template <typename Count>
bool owns_in_all(const Rings& rings, const NodeId& node, Slot slot, Count count) {
  return std::ranges::all_of(rings,
                             [&](const auto& ring) { return ring->owns(node, slot, count); });
}

template <typename Count>
SlotSet slots_between(const Rings& before, const Ring& after, const NodeId& a, const NodeId& b,
                      Count count) {
  const SlotSet later_a = after.common_slots(a, a, count),
                later_b = after.common_slots(b, b, count);
  SlotSet of_a = later_a, of_b = later_b;
  for (const auto& ring : before) {
    of_a |= ring->common_slots(a, a, count);
    of_b |= ring->common_slots(b, b, count);
  }
  of_b &= later_a;  // a is to own them
  of_a &= later_b;
  of_a |= of_b;
  return of_a;
}

// A removal that has begun to give slots away goes on before the next one does. A node that rests
// waits for removals, unless it has just gone on.
const RingRecord* find_mover(std::span<const RingRecord> records) {
  const RingRecord* found = nullptr;
  for (const RingRecord& record : records) {
    if (record.status == RingStatus::Dropped) return &record;
    const bool goes_first =
        found == nullptr || rests(*found) || record.status == RingStatus::Shifted;
    if (record.moves() && goes_first) found = &record;
  }
  return found;
}

}  // namespace

std::shared_ptr<const Change> Change::find(std::span<const RingRecord> records,
                                           const std::function<std::uint64_t(const NodeId&)>& life,
                                           const Build& build) {
  const RingRecord* mover = find_mover(records);
  if (mover == nullptr) return nullptr;
  const auto ring = [&](const std::optional<Stand>& stand) {
    return build(records_with(records, mover->node, stand));
  };
  const Stand now = mover->stand();
  auto change = std::make_shared<Change>();
  change->node_ = mover->node;
  change->made_ = mover->status == RingStatus::Entering || mover->status == RingStatus::Emptying ||
                  mover->status == RingStatus::Dropped || mover->status == RingStatus::Shifted;
  if (mover->comes()) {
    change->before_ = {ring(std::nullopt)};
    change->after_ = ring(now);
  } else if (mover->shifts()) {
    change->kind_ = Kind::Shift;
    const Stand& other = mover->way.front();
    change->before_ = {ring(change->made_ ? other : now)};
    change->after_ = ring(change->made_ ? now : other);
  } else {
    change->kind_ = mover->is_removed() ? Kind::Removal : Kind::Leave;
    change->before_ = {ring(now)};
    if (!mover->way.empty()) change->before_.push_back(ring(mover->way.front()));
    change->after_ = ring(std::nullopt);
  }
  ByteWriter form;
  form.raw(mover->node.view());
  form.number(life(mover->node));
  form.number(mover->version);
  for (const auto& before : change->before_) form.number(before->digest());
  form.number(change->after_->digest());
  change->id_ = hash64(form.bytes()) | 1U;
  return change;
}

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
  change->before_ = {build(before)};
  change->after_ = build(after);
  return change;
}

bool Change::gains(const NodeId& node, Slot slot, std::size_t count) const {
  return will_own(node, slot, count) && !owns_in_all(before_, node, slot, count);
}

SlotSet Change::common_slots(const NodeId& a, const NodeId& b, std::size_t count) const {
  return slots_between(before_, *after_, a, b, count);
}

bool Change::gains(const NodeId& node, Slot slot, Factors factors) const {
  return will_own(node, slot, factors) && !owns_in_all(before_, node, slot, factors);
}

SlotSet Change::common_slots(const NodeId& a, const NodeId& b, Factors factors) const {
  return slots_between(before_, *after_, a, b, factors);
}

}  // namespace parley::ring
