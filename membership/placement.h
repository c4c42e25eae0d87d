// Who owns a slot of a keyspace. Requests and repair ask here, and not the ring. Pure.
#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "membership/view.h"

namespace parley::membership {

using OwnerMask = std::uint32_t;  // a bit for each place in a list of owners

struct Owners {
  // Centre by centre, each in preference order. In a hand-over those follow that give the slot up.
  std::vector<NodeId> nodes;
  OwnerMask earlier = 0, later = 0;  // equal unless the slot is being handed over
  // On the ring of this node's centre, after the later owners; nil if there are no more.
  std::array<NodeId, 2> next = {};
  std::array<ring::DcId, 32> dcs = {};  // of each of `nodes`
  // The centres with replicas, and the homes. Earlier and later ones differ only in a hand-over.
  ring::DcSet earlier_dcs = kOnlyFirst, later_dcs = kOnlyFirst;
  ring::DcSet earlier_homes = kOnlyFirst, later_homes = kOnlyFirst;

  bool is_handed_over() const { return earlier != later || earlier_homes != later_homes; }
  // The owners in these centres, be they earlier or later ones.
  OwnerMask in(ring::DcSet set) const;
  OwnerMask in(ring::DcId dc) const { return in(ring::DcSet::only(dc)); }
  // The owners that count for `quorum`, before or after the hand-over.
  OwnerMask in_homes() const { return (in(earlier_homes)&earlier) | (in(later_homes)&later); }

  static constexpr ring::DcSet kOnlyFirst = ring::DcSet::only(ring::kFirstDc);
};

// Requests count among earlier and later owners.
inline bool hands_over(const View& view) {
  return view.change != nullptr && view.change->is_made();
}

Owners owners_of(const View& view, const KeyspaceRecord& keyspace, Slot slot);
bool is_owner(const View& view, const KeyspaceRecord& keyspace, const NodeId& node, Slot slot);
SlotSet owned_slots(const View& view, const KeyspaceRecord& keyspace, const NodeId& node);
// With those that it copies for the change under way.
SlotSet held_slots(const View& view, const KeyspaceRecord& keyspace, const NodeId& node);

// In a hand-over, each of these has to hold both before and after it. So a centre that gains or
// loses all its replicas serves no local level, and no home is the sole one while it moves.
bool serves_local_levels(const View& view, const KeyspaceRecord& keyspace, ring::DcId dc);
bool is_sole_home(const View& view, const KeyspaceRecord& keyspace, ring::DcId dc);

// The change under way gives the keyspace other centres or other homes.
bool changes_dcs(const KeyspaceRecord& keyspace);
// May the change under way need this node to fetch from other centres? It does if a keyspace
// changes its centres, or if most local owners of a key may be lost (layout/change_progress.h).
bool fetches_from_other_dcs(const View& view);

bool share_keys(const View& view, const NodeId& one, const NodeId& other);

// The node gained the slot while it was away, and has not fetched it yet.
bool lacks_slot(const View& view, const NodeId& node, Slot slot);
// A member that gained or lost the slot while it was away, and has not caught up.
// This looks among the members of one centre, for levels that count only there.
const Member* who_missed_in(const View& view, ring::DcId dc, Slot slot);
// The same in all centres, without those that gained it where the keyspace has no replicas.
const Member* who_missed(const View& view, const KeyspaceRecord& keyspace, Slot slot);

// Travels with each request. Equal tags mean equal owners. It is the digest of the ring until the
// first hand-over of a layout, and names the layout's epoch from then on.
inline std::uint64_t placement_tag(const View& view) {
  return view.epoch_tag != 0 ? view.epoch_tag : view.ring->digest();
}
std::uint64_t epoch_tag(const Layout& layout, const ring::Ring& ring);
// May a replica take a request that was planned for these owners under another tag than its own?
// Equal owners are not enough: the slot may have been with others in between.
bool is_same_placement(const View& view, const KeyspaceRecord& keyspace, Slot slot,
                       std::uint64_t tag, const std::vector<NodeId>& planned);

// Changes whenever what a node has taken from the others may not be all that it needs.
std::uint64_t stage_of(const View& view);

}  // namespace parley::membership
