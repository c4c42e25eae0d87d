// Lists of nodes, summed by machine. A further node is known by the port in its address
// (client::node_address()). Lists without any stay as they are. Pure.
#pragma once

#include <string>
#include <vector>

#include "api/schema/admin_rows.h"

namespace parley::cli {

std::vector<std::string> machine_addresses(const std::vector<std::string>& nodes);
std::vector<client::HintRow> by_machine(const std::vector<client::HintRow>& rows);
// A pair of machines has the oldest comparison of its nodes, and is equal only if all are.
std::vector<client::RepairRow> by_machine(const std::vector<client::RepairRow>& rows);
// What the nodes of a machine did in one change is one event. Without the first node it is not the
// machine that came or went, so the address then says how many nodes did, as in "10.0.0.1 (2
// nodes)".
std::vector<client::RingEvent> by_machine(const std::vector<client::RingEvent>& events);

struct NodeListArgs {
  bool all_nodes = false;

  template <typename Row>
  std::vector<Row> shown(const std::vector<Row>& rows) const {
    return all_nodes ? rows : by_machine(rows);
  }
};
inline constexpr const char* kAllNodesHelp = "List each node, instead of sums by machine";

}  // namespace parley::cli
