#include "replication/scan/span_plan.h"

#include <algorithm>
#include <utility>
#include "membership/placement.h"

namespace parley::replication {
namespace {

// A question about more would keep its node busy for long when it finds little.
constexpr std::size_t kSlotsMost = 4096;

// All that a plan makes of an owner.
struct Role {
  NodeId node;
  bool is_earlier = false, is_later = false;
  bool lacks_data = false;
  bool is_missed = false, is_missed_here = false;  // the slot, by any member and by a local one
  auto operator<=>(const Role&) const = default;
};

// Sorted.
std::vector<Role> roles_of(const membership::View& view, Slot slot,
                           const membership::KeyspaceRecord& keyspace) {
  const membership::Owners owners = owners_of(view, keyspace, slot);
  const bool is_missed = who_missed(view, keyspace, slot) != nullptr;
  const bool is_missed_here = who_missed_in(view, view.self_dc, slot) != nullptr;
  std::vector<Role> out;
  out.reserve(owners.nodes.size());
  for (const NodeId& node : owners.nodes) {
    const Quorum::Mask bit = Quorum::bit(out.size());
    out.push_back({node, (owners.earlier & bit) != 0, (owners.later & bit) != 0,
                   lacks_slot(view, node, slot), is_missed, is_missed_here});
  }
  std::sort(out.begin(), out.end());
  return out;
}

// The last slot that has the owners of `slot` for certain, since a virtual node ends there. While a
// node comes or goes, those of the other ring end elsewhere.
Slot certain_end(const membership::View& view, Slot slot) {
  if (view.has_missed_changes || (view.change != nullptr && view.change->is_made())) return slot;
  const auto& vnodes = view.ring->vnodes();
  const auto next = std::lower_bound(vnodes.begin(), vnodes.end(), slot,
                                     [](const auto& vnode, Slot s) { return vnode.slot < s; });
  return next == vnodes.end() ? kSlotCount - 1 : next->slot;
}

Slot span_end(const membership::View& view, Slot first,
              const membership::KeyspaceRecord& keyspace) {
  const auto owners = roles_of(view, first, keyspace);
  const std::size_t end = std::min(first + kSlotsMost, kSlotCount) - 1;
  std::size_t last = certain_end(view, first);
  while (last < end) {
    const auto next = static_cast<Slot>(last + 1);
    if (roles_of(view, next, keyspace) != owners) break;
    last = certain_end(view, next);
  }
  return static_cast<Slot>(std::min(last, end));
}

}  // namespace

std::vector<NodeId> Span::owner_ids() const {
  auto ids = plan.owner_ids();
  std::sort(ids.begin(), ids.end());
  return ids;
}

Result<Span> plan_span(const membership::View& view, const KeyspaceId& keyspace, Slot first,
                       const Level& level, Slot max) {
  auto plan = plan_slot(view, keyspace, first, level);
  if (!plan) return plan.error();
  const Slot last =
      max <= first ? first : std::min(max, span_end(view, first, *view.keyspace(keyspace)));
  return Span{last, std::move(*plan)};
}

bool owns_span(const membership::View& view, const KeyspaceId& keyspace, Slot first, Slot last,
               std::uint64_t ring_digest, const std::vector<NodeId>& owners) {
  const auto* record = view.keyspace(keyspace);
  if (record == nullptr || last < first) return false;
  if (ring_digest != 0 && ring_digest == placement_tag(view)) return true;
  for (std::size_t slot = first; slot <= last; ++slot) {
    if (!is_same_placement(view, *record, static_cast<Slot>(slot), ring_digest, owners))
      return false;
  }
  return true;
}

}  // namespace parley::replication
