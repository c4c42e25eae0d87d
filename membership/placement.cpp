#include "membership/placement.h"

#include <algorithm>

#include "membership/layout/layout.h"

namespace parley::membership {
namespace {

// An epoch's tag: this mark in 24 bits, 12 bits of the ring's digest, and the epoch in 28.
constexpr std::uint64_t kEpochMark = 0xe90c47;
constexpr std::uint64_t kEpochMask = (1U << 28U) - 1;

std::int64_t epoch_of(std::uint64_t tag) {
  return tag >> 40U == kEpochMark ? static_cast<std::int64_t>(tag & kEpochMask) : 0;
}

}  // namespace

Owners owners_of(const View& view, const KeyspaceRecord& keyspace, Slot slot) {
  const std::size_t factor = keyspace.replication_factor;
  Owners out;
  out.nodes = view.ring->preference_list(slot, factor + out.next.size());
  for (; out.nodes.size() > factor; out.nodes.pop_back())
    out.next[out.nodes.size() - factor - 1] = out.nodes.back();
  out.earlier = out.later = (OwnerMask{1} << out.nodes.size()) - 1;
  if (!hands_over(view)) return out;
  out.earlier = 0;
  for (const NodeId& node : view.change->before().preference_list(slot, keyspace.factor_before())) {
    const auto at = std::ranges::find(out.nodes, node);
    out.earlier |= OwnerMask{1} << (at - out.nodes.begin());
    if (at == out.nodes.end()) out.nodes.push_back(node);
  }
  return out;
}

bool is_owner(const View& view, const KeyspaceRecord& keyspace, const NodeId& node, Slot slot) {
  return view.ring->owns(node, slot, keyspace.replication_factor) ||
         (hands_over(view) && view.change->before().owns(node, slot, keyspace.factor_before()));
}

SlotSet owned_slots(const View& view, const KeyspaceRecord& keyspace, const NodeId& node) {
  if (hands_over(view)) return held_slots(view, keyspace, node);
  return view.ring->common_slots(node, node, keyspace.replication_factor);
}

SlotSet held_slots(const View& view, const KeyspaceRecord& keyspace, const NodeId& node) {
  if (view.change == nullptr)
    return view.ring->common_slots(node, node, keyspace.replication_factor);
  SlotSet slots = view.change->before().common_slots(node, node, keyspace.factor_before());
  slots |= view.change->after().common_slots(node, node, keyspace.factor_after());
  return slots;
}

bool share_keys(const View& view, const NodeId& one, const NodeId& other) {
  return std::ranges::any_of(view.keyspaces, [&](const KeyspaceRecord& keyspace) {
    SlotSet common = held_slots(view, keyspace, one);
    common &= held_slots(view, keyspace, other);
    return !common.empty();
  });
}

bool lacks_slot(const View& view, const NodeId& node, Slot slot) {
  const LayoutMember* member = view.has_missed_changes ? view.layout->find(node) : nullptr;
  return member != nullptr && member->missed.gained.contains(slot);
}

const Member* who_missed(const View& view, Slot slot) {
  if (!view.has_missed_changes) return nullptr;
  for (const LayoutMember& member : view.layout->members) {
    if (member.missed.gained.contains(slot) || member.missed.lost.contains(slot))
      return view.find(member.record.node);
  }
  return nullptr;
}

std::uint64_t epoch_tag(const Layout& layout, const ring::Ring& ring) {
  if (layout.epoch == 0) return 0;
  return kEpochMark << 40U | (ring.digest() & 0xfffU) << 28U | (layout.epoch & kEpochMask);
}

bool is_same_placement(const View& view, const KeyspaceRecord& keyspace, Slot slot,
                       std::uint64_t tag, const std::vector<NodeId>& planned) {
  if (std::abs(epoch_of(tag) - epoch_of(view.epoch_tag)) > 1) return false;
  const Owners owners = owners_of(view, keyspace, slot);
  return !owners.is_handed_over() && std::ranges::is_permutation(owners.nodes, planned);
}

std::uint64_t stage_of(const View& view) {
  if (view.layout != nullptr) return view.ring->digest() ^ stage_id(*view.layout);
  return view.ring->digest() ^ (view.change == nullptr ? 0 : view.change->id());
}

}  // namespace parley::membership
