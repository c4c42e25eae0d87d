#include "tools/cli/print/room_text.h"

#include <algorithm>

#include "api/doctor/diagnosis.h"
#include "tools/cli/print/output.h"

namespace parley::cli {

using api::doctor::disk_text;
using api::doctor::is_low_on_room;

std::string free_text(const client::StatusRow& node) {
  if (node.capacity_bytes == 0) return "?";
  return node.free_bytes == 0 ? "full" : bytes_text(node.free_bytes);
}

std::vector<std::string> room_warnings(const client::ClusterStatus& status,
                                       const client::RingPlan& plan) {
  std::vector<client::RingPlanRow> rows = plan.others;
  rows.push_back(plan.own);
  std::vector<std::string> out;
  for (const client::RingPlanRow& row : rows) {
    const auto node = std::ranges::find(status.nodes, row.node, &client::StatusRow::node);
    if (node == status.nodes.end() || node->capacity_bytes == 0) continue;
    if (plan.copies_after < plan.copies && row.node != plan.node && is_low_on_room(*node)) {
      out.push_back(disk_text(*node, !status.dcs.empty()) +
                    ": the change waits until it has all writes that it missed");
      continue;
    }
    if (row.gains_bytes <= node->free_bytes) continue;
    out.push_back(disk_text(*node, !status.dcs.empty()) + ", and it is to copy about " +
                  bytes_text(row.gains_bytes) +
                  " in all: the change may have to wait for room there");
  }
  return out;
}

}  // namespace parley::cli
