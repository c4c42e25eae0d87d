#include "api/admin/changes/machine_plan.h"

#include <map>
#include <set>

#include "membership/node_address.h"

namespace parley::api {

void sum_by_machine(const membership::View& view, client::RingPlan& plan) {
  std::map<std::string, client::RingPlanRow*> by_node = {{plan.own.node, &plan.own}};
  for (client::RingPlanRow& row : plan.others) by_node[row.node] = &row;
  std::map<std::uint64_t, client::RingPlanRow*> firsts;
  for (const membership::Member& member : view.members)
    firsts[ring::machine_begun_by(member.record.node)] = by_node[to_text(member.record.node)];
  std::set<std::string> added;
  for (const membership::Member& member : view.members) {
    if (member.record.ring.machine == 0) continue;
    const std::string node = to_text(member.record.node);
    if (node == plan.node) plan.address = node_address(member.record);
    client::RingPlanRow *row = by_node[node], *sum = firsts[member.record.ring.machine];
    if (row != nullptr) row->address = node_address(member.record);
    if (row == nullptr || sum == nullptr || row == &plan.own) continue;
    sum->serves = sum->serves && row->serves;
    sum->owns += row->owns;
    sum->owns_after += row->owns_after;
    sum->gains_bytes += row->gains_bytes;
    sum->loses_bytes += row->loses_bytes;
    added.insert(node);
  }
  std::erase_if(plan.others, [&added](const auto& row) { return added.contains(row.node); });
}

}  // namespace parley::api
