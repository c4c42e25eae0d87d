#include "repair/anti_entropy/sync_peers.h"

#include "membership/placement.h"

namespace parley::repair {

bool is_rebuilding(const membership::View& view) {
  const auto* self = view.find(view.self);
  return self != nullptr && !self->record.serves;
}

bool may_gain(const membership::View& view) {
  if (view.change == nullptr) return false;
  const auto* self = view.find(view.self);
  return !view.change->is_join() || (self != nullptr && self->record.ring.shifts());
}

bool copies_in_bulk(const membership::View& view) {
  const ring::Change* change = view.change.get();
  if (change != nullptr && change->is_made()) return false;
  return is_rebuilding(view) || may_gain(view);
}

int steps_to(const membership::View& view, const NodeId& node) {
  const auto* self = view.find(view.self);
  const auto* member = view.find(node);
  if (self == nullptr || member == nullptr || self->record.dc != member->record.dc) return 2;
  return self->record.rack == member->record.rack ? 0 : 1;
}

bool is_joining(const membership::View& view, const NodeId& node) {
  const auto* member = view.find(node);
  return member != nullptr && member->record.ring.status == ring::RingStatus::Joining;
}

// Nobody has counted on a node that only copies for its join, so it has forgotten nothing, and
// neither waits for absent members nor is waited for. An old disk may wrongly think that it is one.
bool only_joins(const membership::View& view) {
  return is_joining(view, view.self) && is_rebuilding(view) && view.layout_names_disk;
}

bool is_outside_change(const membership::View& view, const NodeId& peer) {
  return !view.is_local(peer) && view.change != nullptr &&
         (only_joins(view) || !is_rebuilding(view)) && !fetches_from_other_dcs(view);
}

bool can_do_without(const membership::View& view, const NodeId& peer) {
  if (only_joins(view) && is_outside_change(view, peer)) return true;
  if (view.is_up(peer)) return false;
  return is_joining(view, peer) || only_joins(view);
}

bool is_lost(const membership::View& view, const NodeId& node) {
  const auto* member = view.find(node);
  return member != nullptr && member->record.ring.is_removed();
}

std::vector<NodeId> peers_of(const membership::View& view, bool rebuilds) {
  // Whoever leaves or shifts may be off the ring by now, and still has what the others are to have.
  std::vector<NodeId> peers;
  peers.reserve(view.members.size());
  for (const membership::Member& member : view.members) peers.push_back(member.record.node);
  // Nobody waits for those that are lost, but for a node that rebuilds itself: they may yet come
  // back and count, and some of what this one had may be there alone.
  if (view.change != nullptr && view.change->is_removal() && !rebuilds) {
    std::erase_if(peers, [&view](const NodeId& node) { return is_lost(view, node); });
  }
  std::erase(peers, view.self);
  return peers;
}

std::size_t rank_in_dc(const membership::View& view, const NodeId& node) {
  const ring::DcId dc = view.dc_of(node);
  return static_cast<std::size_t>(std::ranges::count_if(view.members, [&](const auto& member) {
    return member.record.ring.dc == dc && member.record.node < node;
  }));
}

Duration stagger(const membership::View& view, const NodeId& peer) {
  if (view.is_local(peer)) return {};
  const std::size_t nodes =
      std::max<std::size_t>(view.ring->of(view.dc_of(peer)).nodes().size(), 1);
  return 1ms * static_cast<int>((rank_in_dc(view, peer) + rank_in_dc(view, view.self)) % nodes);
}

}  // namespace parley::repair
