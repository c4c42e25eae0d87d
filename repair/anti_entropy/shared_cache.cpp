#include "repair/anti_entropy/shared_cache.h"

#include <utility>
#include "membership/layout/catalog.h"
#include "membership/placement.h"
#include "repair/ownership.h"

namespace parley::repair {

using membership::View;

std::uint64_t SharedCache::digest(const View& view, const NodeId& peer) {
  if (view.layout != nullptr) return stage(view);
  const bool plain = view.change == nullptr || !view.change->concerns(view.self, peer);
  return view.ring->digest() ^ (plain ? 0 : view.change->id());
}

std::uint64_t SharedCache::stage(const View& view) { return stage_of(view); }

std::uint64_t SharedCache::question_tag(const View& view, const NodeId& peer, const NodeId& asked) {
  const auto* member = view.layout != nullptr ? view.find(asked) : nullptr;
  return digest(view, peer) + (member != nullptr ? member->record.generation : 0);
}

bool SharedCache::shares_any(const View& view, const NodeId& peer) {
  return std::ranges::any_of(view.keyspaces, [&](const auto& keyspace) {
    return !get(view, keyspace.number, peer)->empty();
  });
}

std::shared_ptr<SharedSlots> SharedCache::get(const View& view, storage::KeyspaceNumber keyspace,
                                              const NodeId& peer) {
  const auto* record = keyspace_record(view, keyspace);
  if (view.ring == nullptr || record == nullptr) {
    return std::make_shared<SharedSlots>(keyspace, SlotSet{});
  }
  const std::uint64_t now = digest(view, peer);
  if (view.layout != nullptr && std::exchange(stage_, now) != now) {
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
  Shared& shared = by_peer_[{keyspace, peer}];
  if (view.layout != nullptr && !shared.slots) {
    SlotSet common = held(view.self);
    common &= held(peer);
    shared = {now, std::make_shared<SharedSlots>(keyspace, common)};
  }
  if (!shared.slots || shared.digest != now) {
    const std::size_t factor = record->replication_factor;
    const bool plain = now == view.ring->digest();
    shared = {now, std::make_shared<SharedSlots>(
                       keyspace, plain ? view.ring->common_slots(view.self, peer, factor)
                                       : view.change->common_slots(view.self, peer, factor))};
  }
  return shared.slots;
}

}  // namespace parley::repair
