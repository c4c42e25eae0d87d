#include "membership/topology/removal.h"

#include <algorithm>
#include <set>
#include <string>

#include "membership/layout/distribution.h"
#include "membership/layout/machines.h"
#include "membership/layout/ring_edits.h"
#include "membership/node_address.h"

namespace parley::membership {

namespace {

bool is_listed(const std::vector<NodeId>& nodes, const NodeId& node) {
  return std::find(nodes.begin(), nodes.end(), node) != nodes.end();
}

Error loses_together(const View& view, const KeyspaceRecord& keyspace, const char* copies,
                     const std::vector<NodeId>& nodes) {
  const std::string command = "parley remove" + command_arguments(view, nodes);
  return {
      ErrorCode::Refused,
      "together with a removal that is under way, keys of '" + keyspace.name +
          (keyspace.is_dropped() ? "' in the trash" : "'") + " would lose " + copies +
          " copies. Start one of these nodes again, or accept that loss by naming all of them: " +
          command};
}

}  // namespace

Status may_remove(const Member& lost) {
  const std::string address = node_address(lost.record);
  if (lost.is_up()) {
    return Error{ErrorCode::Refused,
                 address + " is up: to let it leave, parley decommission " + address};
  }
  return Done{};
}

Status check_majority(const View& view, const std::vector<NodeId>& lost) {
  std::set<std::uint64_t> owners, remain;  // machines
  std::string rebuilding;
  for (const Member& member : view.members) {
    const NodeRecord& record = member.record;
    if (record.ring.owns() && !record.ring.comes()) owners.insert(record.ring.machine_id());
    const bool is_gone = is_listed(lost, record.node) || record.ring.is_removed();
    if (record.node != view.self && (is_gone || !record.ring.has_place())) continue;
    if (record.serves || record.ring.comes()) {
      remain.insert(record.ring.machine_id());
    } else {
      rebuilding += " " + node_address(record);
    }
  }
  if (2 * remain.size() > owners.size()) return Done{};
  const std::string address = node_address(view.find(lost.front())->record);
  return Error{
      ErrorCode::Refused,
      "those that remain are no majority, and cannot tell whether " + address +
          " is lost or only cut off: make sure that it is stopped, and then replace it (parleyd "
          "--replace " +
          address + "), or use parley recover if you know that it is lost for ever" +
          (rebuilding.empty() ? ""
                              : ". Nodes that still fetch their data do not count:" + rebuilding)};
}

Status check_dcs_remain(Layout layout, const std::vector<NodeId>& lost) {
  if (layout.dcs.empty() || !emptied_dcs(layout).empty()) return Done{};
  return begin_removal(layout, lost) ? check_none_emptied(layout) : Done{};
}

Status check_other_removals(const View& view, const Layout& layout,
                            const std::vector<NodeId>& lost) {
  std::vector<NodeId> all = lost, planned = lost;
  bool is_repeated = true;
  for (const LayoutMember& member : layout.members) {
    const NodeRecord& record = member.record;
    if (is_listed(lost, record.node)) {
      is_repeated = is_repeated && (record.ring.is_removed() || record.ring.has_left());
    } else if (record.ring.is_removed()) {
      all.push_back(record.node);
      const Member* seen = view.find(record.node);
      if (seen != nullptr && seen->record.ring.is_removed()) planned.push_back(record.node);
    }
  }
  if (is_repeated || all == lost) return Done{};
  Layout before = layout;
  step_back(before);
  const auto ring_before = ring::Ring::build(before.ring_records());
  std::set<ring::Factors> seen;
  for (const KeyspaceRecord& keyspace : before.keyspaces) {
    const ring::Factors factors = keyspace.factors();
    if (!seen.insert(factors).second) continue;
    for (const auto& vnode : ring_before->vnodes()) {
      auto owners = ring_before->preference_list(vnode.slot, factors);
      const auto among = [&owners](const std::vector<NodeId>& nodes) {
        return std::ranges::count_if(owners,
                                     [&](const NodeId& one) { return is_listed(nodes, one); });
      };
      if (among(lost) > 0 && among(all) == std::ssize(owners) && among(lost) < among(all))
        return loses_together(view, keyspace, "all their", all);
      for (const ring::DcId dc : factors.dcs()) {
        owners = ring_before->of(dc).preference_list(vnode.slot, factors.of(dc));
        const auto copies = std::ssize(owners);
        if (among(lost) > 0 && 2 * among(all) > copies && 2 * among(planned) <= copies)
          return loses_together(view, keyspace, "most of their", all);
      }
    }
  }
  return Done{};
}

}  // namespace parley::membership
