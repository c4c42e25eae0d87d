#include "api/admin/changes/rack_order.h"

#include <algorithm>

#include "api/admin/changes/change_plan.h"
#include "api/admin/cluster_admin_rows.h"
#include "base/text.h"
#include "membership/layout/machines.h"

namespace parley::api {
namespace {

Status check_members_have_racks(const membership::View& view,
                                const membership::MemberRacks& racks) {
  std::vector<std::string> without;
  for (const membership::Member& member : view.members) {
    if (member.record.ring.machine == 0 && !racks.contains(member.record.node))
      without.push_back(member.record.address);
  }
  if (without.empty()) return Done{};
  std::ranges::sort(without, {}, address_order);
  std::string text;
  for (const std::string& address : without) text += (text.empty() ? "" : ", ") + address;
  return Error{ErrorCode::Refused, "no rack is known for " + text +
                                       ": name one as NODE=RACK, or restart the node with --rack"};
}

// Further nodes take the rack of their first node, and the order may name no other one for them.
Result<membership::MemberRacks> with_further_racks(const membership::View& view,
                                                   const membership::MemberRacks& named,
                                                   membership::MemberRacks racks) {
  for (const membership::Member& member : view.members) {
    const NodeId& node = member.record.node;
    const auto* first = first_beside(*view.layout, view.layout->find(node)->record);
    if (first == nullptr) continue;
    const auto rack = racks.find(first->record.node);
    if (named.contains(node) && (rack == racks.end() || rack->second != named.at(node)))
      return membership::rack_of_further_node(member.record);
    if (rack != racks.end()) racks[node] = rack->second;
  }
  return racks;
}

}  // namespace

bool is_enabling_racks(const membership::View& view) { return view.layout->is_enabling_racks(); }

Result<membership::MemberRacks> racks_of(const membership::View& view,
                                         const client::RingOrder& order) {
  if (order.nodes.size() != order.racks.size())
    return invalid("each node that is named needs one rack");
  membership::MemberRacks racks;
  for (std::size_t i = 0; i < order.nodes.size(); ++i) {
    const std::string& rack = order.racks[i];
    if (rack.empty()) return invalid("the name of a rack must not be empty");
    if (const Status valid = check_wish({rack}); !valid) return valid.error();
    const auto node = find_leaver(view, order.nodes[i]);
    if (!node) return node.error();
    if (!racks.emplace(*node, rack).second)
      return invalid(view.find(*node)->record.address + " is named twice");
  }
  const membership::MemberRacks named = racks;
  for (const membership::Member& member : view.members) {
    const membership::NodeRecord& record = member.record;
    ring::RingRecord later = record.ring;
    later.set_spreading(true);
    if (later.spreads) {
      racks.emplace(record.node, later.rack);
    } else if (record.rack != membership::NodeRecord().rack && is_name(record.rack)) {
      racks.emplace(record.node, record.rack);
    }
  }
  return with_further_racks(view, named, std::move(racks));
}

Status check_racks(const membership::View& view, const membership::MemberRacks& racks) {
  if (!has_racks(view) && !is_enabling_racks(view)) {
    if (Status able = check_members_have_racks(view, racks); !able) return able;
  }
  // The members of the view have their present addresses, for the error.
  membership::Layout trial;
  trial.keyspaces = view.keyspaces;
  for (const membership::Member& member : view.members) trial.members.push_back({member.record});
  return membership::begin_racks(trial, racks);
}

}  // namespace parley::api
