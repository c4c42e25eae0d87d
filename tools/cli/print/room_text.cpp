#include "tools/cli/print/room_text.h"

#include <algorithm>

#include "tools/cli/print/output.h"

namespace parley::cli {
namespace {

std::string disk_text(const client::StatusRow& node) {
  return "the disk of " + node.address +
         (node.free_bytes == 0 ? " is full" : " has room for only " + bytes_text(node.free_bytes));
}

// A small node on a large disk that others have filled may still grow many times over.
bool is_low(const client::StatusRow& node) {
  return node.free_bytes < node.capacity_bytes / 10 && node.free_bytes / 10 <= node.load_bytes;
}

}  // namespace

std::string free_text(const client::StatusRow& node) {
  if (node.capacity_bytes == 0) return "?";
  return node.free_bytes == 0 ? "full" : bytes_text(node.free_bytes);
}

std::vector<std::string> room_warnings(const client::ClusterStatus& status) {
  std::vector<std::string> out;
  for (const client::StatusRow& node : status.nodes) {
    if (is_low(node))
      out.push_back(disk_text(node) + ": delete keys, add nodes or lower its weight");
  }
  return out;
}

std::vector<std::string> room_warnings(const client::ClusterStatus& status,
                                       const client::RingPlan& plan) {
  std::vector<client::RingPlanRow> rows = plan.others;
  rows.push_back(plan.own);
  std::vector<std::string> out;
  for (const client::RingPlanRow& row : rows) {
    const auto node = std::ranges::find(status.nodes, row.node, &client::StatusRow::node);
    if (node == status.nodes.end() || node->capacity_bytes == 0) continue;
    if (plan.copies_after < plan.copies && row.node != plan.node && is_low(*node)) {
      out.push_back(disk_text(*node) + ": the change waits until it has all writes that it missed");
      continue;
    }
    if (row.gains_bytes <= node->free_bytes) continue;
    out.push_back(disk_text(*node) + ", and it is to copy about " + bytes_text(row.gains_bytes) +
                  " in all: the change may have to wait for room there");
  }
  return out;
}

}  // namespace parley::cli
