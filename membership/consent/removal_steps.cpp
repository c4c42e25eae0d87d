#include "membership/consent/removal_steps.h"

#include <algorithm>

#include "ring/shift.h"

namespace parley::membership {

using ring::RingStatus;

namespace {

bool remains(const Member& member) {
  return member.record.ring.owns() && !member.record.ring.is_removed();
}

}  // namespace

bool may_lead_removal(const View& view) {
  const Member* self = view.find(view.self);
  if (self != nullptr && self->record.serves) return true;
  return std::none_of(view.members.begin(), view.members.end(),
                      [](const Member& member) { return remains(member) && member.serves(); });
}

bool remaining_are_up(const View& view) {
  return std::all_of(view.members.begin(), view.members.end(),
                     [](const Member& member) { return !remains(member) || member.is_up(); });
}

bool others_have_keys(const View& view, const std::vector<NodeId>& lost) {
  const auto& owners = view.ring->nodes();
  return std::any_of(owners.begin(), owners.end(), [&](const NodeId& node) {
    return std::ranges::find(lost, node) == lost.end() &&
           !view.find(node)->record.ring.is_removed();
  });
}

// One that was about to join or to change its stand may have told somebody that this was over: it
// never comes back.
RingStatus first_step(const ring::RingRecord& ring) {
  if (rests(ring)) return RingStatus::Removed;  // it owns nothing
  switch (ring.status) {
    case RingStatus::Joining: return RingStatus::Removed;  // it has owned nothing yet
    case RingStatus::Entering:
    case RingStatus::Emptying:
    case RingStatus::Shifted: return RingStatus::Dropped;
    default: return RingStatus::Removing;
  }
}

std::optional<ring::RingStatus> next_step(const RemovalSeen& seen) {
  using ring::RingStatus;
  if (!seen.others_are_up || !seen.others_have_all) return std::nullopt;
  if (seen.status == RingStatus::Removing && !seen.is_up) return RingStatus::Dropped;
  if (seen.status == RingStatus::Dropped) return RingStatus::Removed;
  return std::nullopt;
}

std::optional<NodeId> remover_of(const View& view, const NodeId& lost) {
  std::optional<NodeId> rebuilding;
  for (const Member& member : view.members) {
    if (member.record.node == lost || !member.record.ring.owns()) continue;
    if (member.serves()) return member.record.node;
    if (member.is_up() && !rebuilding) rebuilding = member.record.node;
  }
  return rebuilding;
}

}  // namespace parley::membership
