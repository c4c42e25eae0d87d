#include "repair/anti_entropy/copied.h"

#include "repair/ownership.h"

namespace parley::repair {

namespace {

// The one that stands for all: its factor changes, or it has had the most records here.
const membership::KeyspaceRecord* gauge_keyspace(const membership::View& view,
                                                 const SlotIndex& index) {
  const auto at = std::ranges::max_element(view.keyspaces, {}, [&index](const auto& one) {
    return std::pair(one.later_factor != 0, index.changes(one.number));
  });
  return at == view.keyspaces.end() ? nullptr : &*at;
}

}  // namespace

Copied copied(const membership::View& view, const SlotIndex& index) {
  Copied out;
  const auto* self = view.find(view.self);
  if (self == nullptr) return out;
  const ring::Ring& before = view.change != nullptr ? view.change->before() : *view.ring;
  const ring::Ring& after = view.change != nullptr ? view.change->after() : *view.ring;
  const auto* keyspace = gauge_keyspace(view, index);
  if (keyspace == nullptr) return out;
  const SlotSet later = after.common_slots(view.self, view.self, keyspace->after().factors);
  SlotSet earlier;  // whoever rebuilds itself can be sure of nothing
  if (self->record.serves)
    earlier = before.common_slots(view.self, view.self, keyspace->before().factors);
  for (std::size_t i = 0; i < kSlotCount; ++i) {
    const auto slot = static_cast<Slot>(i);
    if (!later.contains(slot)) continue;
    const std::uint32_t filled = index.sum(keyspace->number, slot) != 0 ? 1 : 0;
    if (earlier.contains(slot)) {
      ++out.keeps;
      out.kept_filled += filled;
    } else {
      ++out.gains;
      out.filled += filled;
    }
  }
  return out;
}

}  // namespace parley::repair
