#include "api/admin/dc_removal.h"

#include <algorithm>

#include "api/admin/cluster_admin_rows.h"
#include "base/text.h"
#include "membership/layout/dc_edits.h"
#include "membership/layout/ring_edits.h"
#include "membership/node_address.h"

namespace parley::api {
namespace {

Error no_such_dc(const membership::View& view, const std::string& name) {
  const std::string known = client::dcs_text(status_head(view).dcs);
  return {ErrorCode::NotFound, "there is no data centre '" +
                                   key_text(name.substr(0, kNameBytesMost)) +
                                   "'; the cluster has " + (known.empty() ? "none" : known)};
}

Status abort_dc_removal(membership::Layout& layout, const membership::DataCentre& dc) {
  if (std::ranges::count(layout.dcs, dc) == 0)
    return Error{ErrorCode::Refused, "the data centre " + dc.name + " is removed already"};
  if (!layout.leaving_dcs.contains(dc.id)) return Done{};
  for (const membership::LayoutMember& member : layout.members) {
    if (member.record.ring.dc == dc.id && !member.record.ring.has_left())
      return abort_change(layout, NodeId(member.record.node));
  }
  return Done{};
}

// The keyspaces with replicas in the centre. Their later fields are empty without a `later` layout.
std::vector<client::KeyspaceInfo> keyspaces_leaving(const membership::View& view, ring::DcId dc,
                                                    const membership::Layout* later) {
  std::vector<client::KeyspaceInfo> out;
  for (membership::KeyspaceRecord record : view.keyspaces) {
    if (record.is_system() || record.before().factors.of(dc) == 0) continue;
    record.dcs = record.earlier_dcs = record.before();
    record.replication_factor = record.earlier_factor = record.dcs.factors.total();
    record.later_dcs = {};
    if (later != nullptr) {
      const auto kept =
          std::ranges::find(later->keyspaces, record.id, &membership::KeyspaceRecord::id);
      if (kept != later->keyspaces.end()) record.later_dcs = kept->after();
    }
    record.later_factor = record.later_dcs.factors.total();
    out.push_back(keyspace_info(record, view.dcs));
  }
  std::ranges::stable_sort(out, {}, &client::KeyspaceInfo::name);
  return out;
}

}  // namespace

Result<client::DcPlan> plan_dc_removal(const membership::View& view,
                                       const client::DcRemoval& removal, const std::string& state) {
  const auto dc = view.find_dc(removal.dc);
  if (!dc) return no_such_dc(view, removal.dc);
  if (removal.homes.size() > ring::kMaxDcs) return invalid("there are too many homes");
  client::DcPlan plan{view.dc_name(*dc)};
  std::vector<NodeId> down;
  for (const membership::Member& member : view.members) {
    if (member.record.ring.dc != *dc) continue;
    plan.nodes.push_back(node_address(member.record));
    if (member.is_up() || member.record.node == view.self) continue;
    plan.down.push_back(node_address(member.record));
    down.push_back(member.record.node);
  }
  for (auto* list : {&plan.nodes, &plan.down}) std::ranges::sort(*list, {}, address_order);
  if (view.layout->leaving_dcs.contains(*dc)) {
    plan.state = state.empty() ? kDcRemovalBegun : state;
    plan.keyspaces = keyspaces_leaving(view, *dc, view.layout.get());
    return plan;
  }
  // What remains is shown even without a majority, since `parley recover` cannot be taken back.
  membership::Layout later = *view.layout;
  const Status edited = remove_dc(later, {plan.dc, removal.homes, down, removal.accepts_loss});
  plan.keyspaces = keyspaces_leaving(view, *dc, edited ? &later : nullptr);
  if (!edited)
    plan.obstacle = edited.error().message;
  else if (const auto edit = dc_removal_edit(view, removal); !edit)
    plan.obstacle = edit.error().message;
  return plan;
}

Result<membership::LayoutEdit> dc_removal_edit(const membership::View& view,
                                               const client::DcRemoval& removal) {
  const auto id = view.find_dc(removal.dc);
  if (!id) return no_such_dc(view, removal.dc);
  const membership::DataCentre dc{*id, view.dc_name(*id)};
  if (removal.action == client::DcAction::Abort)
    return membership::LayoutEdit(
        [dc](membership::Layout& layout) { return abort_dc_removal(layout, dc); });
  const auto lost = lost_members(view, dc.name);
  if (!lost) return lost.error();
  if (removal.only_if_up && !lost->empty()) {
    return Error{
        ErrorCode::Refused,
        node_address(view.find(lost->front())->record) +
            " is down, and cannot hand over its data: start it, or look at the plan again"};
  }
  const membership::DcRemoval order{dc.name, removal.homes, *lost, removal.accepts_loss};
  return membership::LayoutEdit(
      [order](membership::Layout& layout) { return remove_dc(layout, order); });
}

}  // namespace parley::api
