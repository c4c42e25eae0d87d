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

}  // namespace

Status may_remove(const Member& lost, bool serves) {
  const std::string& address = lost.record.address;
  if (lost.is_up()) {
    return Error{ErrorCode::Refused,
                 address + " is up: to let it leave, parley decommission " + address};
  }
  if (!serves) return Error{ErrorCode::NotReady, "the node asked does not serve yet", 1000};
  return Done{};
}

Status check_majority(const View& view, const std::vector<NodeId>& lost) {
  std::size_t owners = 0, remain = 0;
  for (const Member& member : view.members) {
    const NodeRecord& record = member.record;
    if (record.ring.owns() && !record.ring.comes()) ++owners;
    const bool is_gone = has(lost, record.node) || record.ring.is_removed();
    if (record.node == view.self || (!is_gone && record.ring.has_place())) ++remain;
  }
  if (2 * remain > owners) return Done{};
  const std::string address = view.find(lost.front())->record.address;
  return Error{ErrorCode::Refused,
               "those that remain are no majority, and cannot tell whether " + address +
                   " is lost or only cut off: replace it (parleyd --replace " + address +
                   "), or use parley recover if you know that it is lost for ever"};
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
  if (!seen.others_serve || !seen.others_have_all) return std::nullopt;
  if (seen.status == RingStatus::Removing && !seen.is_up) return RingStatus::Dropped;
  if (seen.status == RingStatus::Dropped) return RingStatus::Removed;
  return std::nullopt;
}

std::optional<NodeId> remover_of(const View& view, const NodeId& lost) {
  for (const Member& member : view.members) {
    const bool can = member.record.node != lost && member.record.ring.owns() && member.serves();
    if (can) return member.record.node;
  }
  return std::nullopt;
}

}  // namespace parley::membership
