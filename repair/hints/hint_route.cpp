#include "repair/hints/hint_route.h"

#include <algorithm>

#include "membership/layout/layout.h"
#include "repair/ownership.h"

namespace parley::repair {
namespace {

membership::Owners hint_owners(const membership::View& view, const storage::HintKey& hint) {
  const auto* keyspace = keyspace_record(view, hint.record.keyspace);
  if (keyspace == nullptr) return {};
  return owners_of(view, *keyspace, slot_of(hint.record.token));
}

membership::OwnerMask owner_bit(const membership::Owners& owners, const NodeId& node) {
  const auto at = std::ranges::find(owners.nodes, node);
  return at == owners.nodes.end() ? 0 : membership::OwnerMask{1} << (at - owners.nodes.begin());
}

// Only the layout remembers the centre of a member that has left.
ring::DcId target_dc(const membership::View& view, const storage::HintKey& hint) {
  const auto* member = view.layout->find(hint.target);
  return member != nullptr ? member->record.ring.dc : view.dc_of(hint.target);
}

}  // namespace

bool is_emptying(const membership::View& view) {
  const auto* self = view.find(view.self);
  return self != nullptr && self->record.ring.status == ring::RingStatus::Emptying;
}

bool is_target_moving(const membership::View& view, const storage::HintKey& hint) {
  if (!hands_over(view)) return false;
  const membership::Owners owners = hint_owners(view, hint);
  return (owner_bit(owners, hint.target) & (owners.earlier ^ owners.later)) != 0;
}

HintRoute::HintRoute(const membership::View& view, const storage::HintKey& hint)
    : owners_(hint_owners(view, hint)) {
  const membership::OwnerMask target = owner_bit(owners_, hint.target);
  // A leaver waits for no particular owner: anti-entropy tells the others.
  if (!is_emptying(view)) {
    // By this node's ring the target is still an owner: the two rings have yet to agree.
    if ((target & owners_.earlier & owners_.later) != 0) return;
    // Other centres have hints of their own, and may be cut off.
    const membership::OwnerMask near = owners_.in(target_dc(view, hint));
    if ((near & owners_.earlier) != 0 && (near & owners_.later) != 0) {
      owners_.earlier &= near;
      owners_.later &= near;
    }
    required_ = target != 0 ? target : owners_.later;
  }
  for (const NodeId& node : owners_.nodes) {
    if ((owner_bit(owners_, node) & (owners_.earlier | owners_.later)) != 0 && view.is_up(node))
      receivers_.push_back(node);
  }
}

bool HintRoute::is_done() const {
  return (stored_ & required_) == required_ && (stored_ & owners_.earlier) != 0 &&
         (stored_ & owners_.later) != 0;
}

bool HintRoute::stored_by(const NodeId& node) {
  if (is_done()) return false;
  stored_ |= owner_bit(owners_, node);
  return is_done();
}

}  // namespace parley::repair
