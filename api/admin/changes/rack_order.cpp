#include "api/admin/changes/rack_order.h"

#include <algorithm>

#include "api/admin/changes/change_plan.h"
#include "api/admin/cluster_admin_rows.h"
#include "base/text.h"
#include "membership/layout/machines.h"

namespace parley::api {
namespace {

template <typename Test>
std::string addresses_where(const membership::View& view, Test test) {
  std::vector<std::string> addresses;
  for (const membership::Member& member : view.members) {
    if (member.record.ring.machine == 0 && test(member.record))
      addresses.push_back(member.record.address);
  }
  std::ranges::sort(addresses, {}, address_order);
  std::string text;
  for (const std::string& address : addresses) text += (text.empty() ? "" : ", ") + address;
  return text;
}

Status check_members_for_racks(const membership::View& view, const membership::MemberRacks& racks) {
  const std::string older = addresses_where(
      view, [](const auto& record) { return !record.has(membership::Feature::Release4); });
  if (!older.empty()) {
    return Error{ErrorCode::Unsupported,
                 "an earlier version of Parley cannot turn racks on: first upgrade " + older};
  }
  const std::string without =
      addresses_where(view, [&racks](const auto& record) { return !racks.contains(record.node); });
  if (!without.empty()) {
    return Error{ErrorCode::Refused,
                 "no rack is known for " + without +
                     ": name one as NODE=RACK, or restart the node with --rack"};
  }
  if (view.layout != nullptr) return Done{};
  return Error{ErrorCode::NotReady,
               "the upgrade has to end first, which it does once all members serve and no change "
               "is under way",
               1000};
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

bool is_enabling_racks(const membership::View& view) {
  return view.layout != nullptr && view.layout->is_enabling_racks();
}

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
  return view.layout != nullptr ? with_further_racks(view, named, std::move(racks)) : racks;
}

Status check_racks(const membership::View& view, const membership::MemberRacks& racks) {
  if (!has_racks(view) && !is_enabling_racks(view)) {
    if (Status able = check_members_for_racks(view, racks); !able) return able;
  }
  // The members of the view have their present addresses, for the error.
  membership::Layout trial;
  trial.keyspaces = view.keyspaces;
  for (const membership::Member& member : view.members) trial.members.push_back({member.record});
  return membership::begin_racks(trial, racks);
}

}  // namespace parley::api
