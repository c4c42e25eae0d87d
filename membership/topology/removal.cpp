#include "membership/topology/removal.h"

#include <algorithm>
#include <string>

#include "ring/shift.h"

namespace parley::membership {

using ring::RingStatus;

namespace {

bool has(const std::vector<NodeId>& nodes, const NodeId& node) {
  return std::find(nodes.begin(), nodes.end(), node) != nodes.end();
}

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

Status may_remove(const Member& lost, bool leads) {
  const std::string& address = lost.record.address;
  if (lost.is_up()) {
    return Error{ErrorCode::Refused,
                 address + " is up: to let it leave, parley decommission " + address};
  }
  if (!leads) return Error{ErrorCode::NotReady, "the node asked does not serve yet", 1000};
  return Done{};
}

Status check_majority(const View& view, const std::vector<NodeId>& lost) {
  std::size_t owners = 0, remain = 0;
  std::string rebuilding;
  for (const Member& member : view.members) {
    const NodeRecord& record = member.record;
    if (record.ring.owns() && !record.ring.comes()) ++owners;
    const bool is_gone = has(lost, record.node) || record.ring.is_removed();
    if (record.node != view.self && (is_gone || !record.ring.has_place())) continue;
    if (record.serves || record.ring.comes()) {
      ++remain;
    } else {
      rebuilding += " " + record.address;
    }
  }
  if (2 * remain > owners) return Done{};
  const std::string address = view.find(lost.front())->record.address;
  return Error{
      ErrorCode::Refused,
      "those that remain are no majority, and cannot tell whether " + address +
          " is lost or only cut off: replace it (parleyd --replace " + address +
          "), or use parley recover if you know that it is lost for ever" +
          (rebuilding.empty() ? ""
                              : ". Nodes that still fetch their data do not count:" + rebuilding)};
}

bool others_have_keys(const View& view, const std::vector<NodeId>& lost) {
  const auto& owners = view.ring->nodes();
  return std::any_of(owners.begin(), owners.end(), [&](const NodeId& node) {
    return !has(lost, node) && !view.find(node)->record.ring.is_removed();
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
