#include "repair/anti_entropy/shared_cache.h"

#include <utility>
#include "membership/layout/catalog.h"
#include "membership/placement.h"
#include "repair/ownership.h"

namespace parley::repair {

using membership::View;

std::uint64_t SharedCache::question_tag(const View& view, const NodeId& asked) {
  const auto* member = view.find(asked);
  return stage_of(view) + (member != nullptr ? member->record.generation : 0);
}

bool SharedCache::shares_any(const View& view, const NodeId& peer) {
  return std::ranges::any_of(view.keyspaces, [&](const auto& keyspace) {
    return !get(view, keyspace.number, peer)->empty();
  });
}

std::shared_ptr<SharedSlots> SharedCache::get(const View& view, storage::KeyspaceNumber keyspace,
                                              const NodeId& peer) {
  const auto* record = keyspace_record(view, keyspace);
  if (record == nullptr) {
    return std::make_shared<SharedSlots>(keyspace, SlotSet{});
  }
  const std::uint64_t now = stage_of(view);
  if (std::exchange(stage_, now) != now) {
    by_peer_.clear();
    held_.clear();
  }
  if (std::exchange(catalog_, catalog_id(view.layout)) != catalog_id(view.layout)) {
    std::erase_if(by_peer_, [&view](const auto& one) {
      return keyspace_record(view, one.first.first) == nullptr;
    });
  }
  const auto held = [&](const NodeId& node) -> const SlotSet& {
    const auto [at, is_new] =
        held_.try_emplace({node, record->before().factors, record->after().factors});
    if (is_new) at->second = held_slots(view, *record, node);
    return at->second;
  };
  std::shared_ptr<SharedSlots>& shared = by_peer_[{keyspace, peer}];
  if (!shared) {
    SlotSet common = held(view.self);
    common &= held(peer);
    shared = std::make_shared<SharedSlots>(keyspace, common);
  }
  return shared;
}

}  // namespace parley::repair
