#include "api/admin/changes/level_warnings.h"

#include <algorithm>
#include <map>
#include <set>

#include "membership/node_address.h"
#include "replication/default_levels.h"

namespace parley::api {
namespace {

using RackSizes = std::map<std::string, std::size_t>;

// Owners are chosen in rounds of one node of each rack (ring/ring.h).
std::size_t max_copies_per_rack(const RackSizes& racks, std::size_t copies) {
  std::size_t rounds = 0;
  for (std::size_t placed = 0; placed < copies && rounds < copies; ++rounds) {
    for (const auto& [rack, nodes] : racks) placed += nodes > rounds ? 1 : 0;
  }
  return rounds;
}

// What all keyspaces of a plan have in common.
struct PlanSetting {
  RackSizes racks, racks_after;  // empty where they do not count
  std::vector<NodeId> absent;
  std::string absent_text;
  const ring::DcId dc;

  PlanSetting(const membership::View& view, const client::RingPlan& plan)
      : dc(view.find_dc(plan.dc).value_or(ring::kFirstDc)) {
    std::set<std::string> further;  // a rack has at most one copy for each machine
    for (const membership::Member& member : view.members) {
      const membership::NodeRecord& record = member.record;
      if (record.ring.machine != 0) further.insert(to_text(record.node));
      if (!record.ring.has_place() || record.ring.comes() || record.ring.dc != dc) continue;
      if (plan.racks > 0 && record.ring.machine == 0) ++racks[record.ring.rack];
      if (member.serves()) continue;
      absent.push_back(record.node);
      absent_text += (absent_text.empty() ? "" : ", ") + node_address(record);
    }
    if (plan.racks_after == 0) return;
    for (const client::RingPlanRow& row : plan.others) {
      if (!further.contains(row.node)) ++racks_after[row.rack];
    }
    if (!plan.own.rack.empty() && !further.contains(plan.own.node)) ++racks_after[plan.own.rack];
  }
};

// Tells which requests of one keyspace fail in the plan's centre, while the others stay as they
// are.
struct DefaultRequests {
  const membership::View& view;
  const membership::KeyspaceRecord& keyspace;
  ring::DcId dc;

  std::string failing(std::size_t copies, std::size_t down = 0,
                      std::optional<ring::DcId> at = {}) const {
    const auto levels = replication::default_levels(keyspace);
    if (!view.has_dcs()) return replication::failing_defaults(levels, copies, down);
    membership::Distribution all = keyspace.before();
    for (const ring::DcId one : all.factors.dcs())
      all.factors.set(one, one == dc ? copies : view.ring->of(one).copies(all.factors.of(one)));
    return replication::failing_defaults(levels, all, at.value_or(dc),
                                         ring::Factors::only(dc, down));
  }
  // Once the centre has no node, clients have to ask another.
  std::string failing_without_dc(std::size_t copies) const {
    for (const ring::DcId other : keyspace.before().factors.dcs()) {
      if (other != dc) return failing(copies, copies, other);
    }
    return failing(copies, copies);
  }
};

std::size_t max_absent_copies(const membership::View& view, const PlanSetting& setting,
                              std::size_t copies) {
  const std::vector<NodeId>& absent = setting.absent;
  if (absent.empty()) return 0;
  const ring::Ring& ring =
      (view.change != nullptr ? view.change->before() : *view.ring).of(setting.dc);
  std::size_t max = 0;
  for (const ring::Ring::Vnode& vnode : ring.vnodes()) {
    auto owners = ring.preference_list(vnode.slot, copies);
    max = std::max(max, std::erase_if(owners, [&absent](const NodeId& node) {
                     return std::ranges::count(absent, node) > 0;
                   }));
  }
  return max;
}

std::string lost_tolerance(const DefaultRequests& requests, const client::RingPlanKeyspace& row,
                           const PlanSetting& setting) {
  const std::string by_node = requests.failing(row.copies_after, 1);
  if (row.copies_after < row.copies && by_node != requests.failing(row.copies, 1))
    return by_node + " will fail whenever a node is down";
  const auto by_rack = [&requests](const RackSizes& racks, std::size_t copies) {
    return racks.empty() ? "" : requests.failing(copies, max_copies_per_rack(racks, copies));
  };
  const std::string after = by_rack(setting.racks_after, row.copies_after);
  if (after.empty() || after == by_node || after == by_rack(setting.racks, row.copies)) return {};
  return after + " will fail when the largest rack is down";
}

void add_warnings_of_one_dc(const membership::View& view, client::RingPlan& plan) {
  const PlanSetting setting(view, plan);
  std::map<std::size_t, std::size_t> absent_copies;  // by the number of copies
  for (client::RingPlanKeyspace& row : plan.keyspaces) {
    const membership::KeyspaceRecord* keyspace = view.keyspace(row.name);
    if (keyspace == nullptr || keyspace->is_system()) continue;
    const DefaultRequests requests{view, *keyspace, setting.dc};
    if (row.copies_after == 0) {
      const std::string failing =
          view.has_dcs() && row.copies > 0 ? requests.failing_without_dc(row.copies) : "";
      row.levels_fail = !failing.empty();
      if (row.levels_fail)
        row.level_warning = failing + " will fail without the data centre " + plan.dc;
      continue;
    }
    if (!absent_copies.contains(row.copies))
      absent_copies[row.copies] = max_absent_copies(view, setting, row.copies);
    const std::size_t absent = absent_copies[row.copies];
    const std::string afterwards = requests.failing(row.copies_after);
    const std::string meanwhile = absent == 0 ? "" : requests.failing(row.copies, absent);
    row.levels_fail = !afterwards.empty();
    if (row.levels_fail) {
      row.level_warning = afterwards + " will fail for lack of nodes: lower the level to " +
                          std::to_string(row.copies_after) + " or less with parley keyspace alter";
    } else if (!meanwhile.empty()) {
      row.level_warning =
          meanwhile + " fail for some keys until the return or removal of " + setting.absent_text;
    } else {
      row.level_warning = lost_tolerance(requests, row, setting);
    }
  }
}

// The rows and copies that a plan for several centres has in one of them.
client::RingPlan plan_within(const membership::View& view, client::RingPlan plan,
                             const membership::DataCentre& dc) {
  plan.dc = dc.name;
  std::set<std::uint64_t> machines;
  for (const membership::Member& member : view.members) {
    const auto row =
        std::ranges::find(plan.others, to_text(member.record.node), &client::RingPlanRow::node);
    if (row == plan.others.end()) continue;
    if (member.record.ring.dc == dc.id)
      machines.insert(member.record.ring.machine_id());
    else
      plan.others.erase(row);
  }
  const ring::Ring& ring = (view.change != nullptr ? view.change->before() : *view.ring).of(dc.id);
  for (client::RingPlanKeyspace& row : plan.keyspaces) {
    const membership::KeyspaceRecord* keyspace = view.keyspace(row.name);
    const std::size_t factor = keyspace == nullptr ? 0 : keyspace->before().factors.of(dc.id);
    row = {row.name, static_cast<std::uint32_t>(ring.copies(factor)),
           static_cast<std::uint32_t>(std::min(factor, machines.size()))};
  }
  return plan;
}

}  // namespace

void add_level_warnings(const membership::View& view, client::RingPlan& plan) {
  if (!view.has_dcs() || !plan.dc.empty()) return add_warnings_of_one_dc(view, plan);
  for (const membership::DataCentre& dc : view.dcs) {
    client::RingPlan part = plan_within(view, plan, dc);
    add_warnings_of_one_dc(view, part);
    for (std::size_t i = 0; i < plan.keyspaces.size(); ++i) {
      const client::RingPlanKeyspace& there = part.keyspaces[i];
      client::RingPlanKeyspace& row = plan.keyspaces[i];
      if (there.level_warning.empty()) continue;
      row.levels_fail = row.levels_fail || there.levels_fail;
      if (!row.level_warning.empty()) row.level_warning += "; ";
      row.level_warning +=
          (there.copies_after > 0 ? "in " + dc.name + ", " : "") + there.level_warning;
    }
  }
}

}  // namespace parley::api
