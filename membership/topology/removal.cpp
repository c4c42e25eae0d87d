#include "membership/topology/removal.h"

#include <algorithm>
#include <string>

namespace parley::membership {

namespace {

bool is_listed(const std::vector<NodeId>& nodes, const NodeId& node) {
  return std::find(nodes.begin(), nodes.end(), node) != nodes.end();
}

}  // namespace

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
    const bool is_gone = is_listed(lost, record.node) || record.ring.is_removed();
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
          " is lost or only cut off: make sure that it is stopped, and then replace it (parleyd "
          "--replace " +
          address + "), or use parley recover if you know that it is lost for ever" +
          (rebuilding.empty() ? ""
                              : ". Nodes that still fetch their data do not count:" + rebuilding)};
}

}  // namespace parley::membership
