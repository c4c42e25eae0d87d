#include "replication/scan/span_plan.h"

#include <algorithm>
#include <utility>

namespace parley::replication {
namespace {

// A question about more would keep its node busy for long when it finds little.
constexpr std::size_t kSlotsMost = 4096;

struct Owner {
  NodeId node;
  bool entering = false;  // it has none of the slot's data yet, and nobody counts on it
  auto operator<=>(const Owner&) const = default;
};

// Sorted.
std::vector<Owner> owners_of(const membership::View& view, Slot slot, std::size_t factor) {
  std::vector<Owner> out;
  for (const NodeId& node : view.ring->preference_list(slot, factor)) {
    out.push_back({node, is_entering(view, node, slot, factor)});
  }
  std::sort(out.begin(), out.end());
  return out;
}

// The last slot that has the owners of `slot` for certain, since a virtual node ends there. While a
// node comes or goes, those of the other ring end elsewhere.
Slot certain_end(const membership::View& view, Slot slot) {
  if (view.change != nullptr && view.change->is_made()) return slot;
  const auto& vnodes = view.ring->vnodes();
  const auto next = std::lower_bound(vnodes.begin(), vnodes.end(), slot,
                                     [](const auto& vnode, Slot s) { return vnode.slot < s; });
  return next == vnodes.end() ? kSlotCount - 1 : next->slot;
}

Slot span_end(const membership::View& view, Slot first, std::size_t factor) {
  const auto owners = owners_of(view, first, factor);
  const std::size_t end = std::min(first + kSlotsMost, kSlotCount) - 1;
  std::size_t last = certain_end(view, first);
  while (last < end) {
    const auto next = static_cast<Slot>(last + 1);
    if (owners_of(view, next, factor) != owners) break;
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
                       const Level& level) {
  auto plan = plan_slot(view, keyspace, first, level);
  if (!plan) return plan.error();
  const Slot last = span_end(view, first, view.keyspace(keyspace)->replication_factor);
  return Span{last, std::move(*plan)};
}

bool owns_span(const membership::View& view, const KeyspaceId& keyspace, Slot first, Slot last,
               std::uint64_t ring_digest, const std::vector<NodeId>& owners) {
  const auto* record = view.keyspace(keyspace);
  if (record == nullptr || view.ring == nullptr || last < first) return false;
  if (ring_digest != 0 && ring_digest == view.ring->digest()) return true;
  for (std::size_t slot = first; slot <= last; ++slot) {
    auto here = view.ring->preference_list(static_cast<Slot>(slot), record->replication_factor);
    std::sort(here.begin(), here.end());
    if (here != owners) return false;
  }
  return true;
}

}  // namespace parley::replication
