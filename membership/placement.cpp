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

void set_later_owners_of_dcs(const View& view, const Distribution& later, Slot slot, Owners& out) {
  out.nodes = view.ring->preference_list(slot, later.factors);
  auto* place = out.dcs.data();
  for (const ring::DcId dc : later.factors.dcs())
    place = std::fill_n(place, view.ring->of(dc).copies(later.factors.of(dc)), dc);
  out.earlier_dcs = out.later_dcs = later.factors.dcs();
  out.earlier_homes = out.later_homes = later.homes;
  const std::size_t factor = later.factors.of(view.self_dc);
  const auto local = view.ring->of(view.self_dc).preference_list(slot, factor + out.next.size());
  for (std::size_t i = factor; i < local.size(); ++i) out.next[i - factor] = local[i];
}

void add_earlier_owners(const View& view, const Distribution& earlier, Slot slot, Owners& out) {
  out.earlier = 0;
  out.earlier_dcs = earlier.factors.dcs();
  out.earlier_homes = earlier.homes;
  for (const NodeId& node : view.change->before().preference_list(slot, earlier.factors)) {
    const auto at = std::ranges::find(out.nodes, node);
    out.earlier |= OwnerMask{1} << (at - out.nodes.begin());
    if (at != out.nodes.end()) continue;
    out.dcs[out.nodes.size()] = view.dc_of(node);
    out.nodes.push_back(node);
  }
}

constexpr ring::DcSet kAllDcs{UINT16_MAX};

const Member* who_missed_among(const View& view, Slot slot, ring::DcSet gainers,
                               ring::DcSet losers) {
  if (!view.has_missed_changes) return nullptr;
  for (const LayoutMember& member : view.layout->members) {
    const ring::DcId dc = member.record.ring.dc;
    if ((gainers.contains(dc) && member.missed.gained.contains(slot)) ||
        (losers.contains(dc) && member.missed.lost.contains(slot)))
      return view.find(member.record.node);
  }
  return nullptr;
}

}  // namespace

OwnerMask Owners::in(ring::DcSet set) const {
  OwnerMask mask = 0;
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    if (set.contains(dcs[i])) mask |= OwnerMask{1} << i;
  }
  return mask;
}

Owners owners_of(const View& view, const KeyspaceRecord& keyspace, Slot slot) {
  Owners out;
  if (view.has_dcs()) {
    set_later_owners_of_dcs(view, keyspace.distribution(), slot, out);
  } else {
    const std::size_t factor = keyspace.replication_factor;
    out.nodes = view.ring->preference_list(slot, factor + out.next.size());
    for (; out.nodes.size() > factor; out.nodes.pop_back())
      out.next[out.nodes.size() - factor - 1] = out.nodes.back();
  }
  out.earlier = out.later = (OwnerMask{1} << out.nodes.size()) - 1;
  if (hands_over(view)) add_earlier_owners(view, keyspace.before(), slot, out);
  return out;
}

bool is_owner(const View& view, const KeyspaceRecord& keyspace, const NodeId& node, Slot slot) {
  return view.ring->owns(node, slot, keyspace.factors()) ||
         (hands_over(view) && view.change->before().owns(node, slot, keyspace.before().factors));
}

SlotSet owned_slots(const View& view, const KeyspaceRecord& keyspace, const NodeId& node) {
  if (hands_over(view)) return held_slots(view, keyspace, node);
  return view.ring->common_slots(node, node, keyspace.factors());
}

SlotSet held_slots(const View& view, const KeyspaceRecord& keyspace, const NodeId& node) {
  if (view.change == nullptr) return view.ring->common_slots(node, node, keyspace.factors());
  SlotSet slots = view.change->before().common_slots(node, node, keyspace.before().factors);
  slots |= view.change->after().common_slots(node, node, keyspace.after().factors);
  return slots;
}

bool serves_local_levels(const View& view, const KeyspaceRecord& keyspace, ring::DcId dc) {
  return keyspace.factors().of(dc) != 0 &&
         (!hands_over(view) || keyspace.before().factors.of(dc) != 0);
}

bool is_sole_home(const View& view, const KeyspaceRecord& keyspace, ring::DcId dc) {
  return keyspace.distribution().is_sole_home(dc) &&
         (!hands_over(view) || keyspace.before().is_sole_home(dc));
}

bool changes_dcs(const KeyspaceRecord& keyspace) {
  const Distribution before = keyspace.before(), after = keyspace.after();
  return before.factors.dcs() != after.factors.dcs() || before.homes != after.homes;
}

bool fetches_from_other_dcs(const View& view) {
  if (!view.has_dcs() || view.change == nullptr) return false;
  const std::size_t lost = view.layout->removed_in(view.self_dc);
  const ring::Ring& ring = view.change->before().of(view.self_dc);
  return std::ranges::any_of(view.keyspaces, [&](const KeyspaceRecord& keyspace) {
    const ring::Factors before = keyspace.before().factors;
    if (keyspace.after().factors.of(view.self_dc) == 0) return false;
    return changes_dcs(keyspace) ||
           (before.dcs().size() > 1 && 2 * lost > ring.copies(before.of(view.self_dc)));
  });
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

const Member* who_missed_in(const View& view, ring::DcId dc, Slot slot) {
  return who_missed_among(view, slot, ring::DcSet::only(dc), ring::DcSet::only(dc));
}

// One that lost the slot may have done so when the keyspace left its centre.
const Member* who_missed(const View& view, const KeyspaceRecord& keyspace, Slot slot) {
  return who_missed_among(view, slot, keyspace.factors().dcs(), kAllDcs);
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

std::uint64_t stage_of(const View& view) { return view.ring->digest() ^ stage_id(*view.layout); }

}  // namespace parley::membership
