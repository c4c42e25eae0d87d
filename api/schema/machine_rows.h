// The rows of a status, grouped by machine. Pure.
#pragma once

#include <string>
#include <vector>

#include "api/schema/admin_rows.h"

namespace parley::client {

struct MachineRow {
  // The first node's row, with the load, shares, tokens, hints and faults of all nodes, and the
  // free space of their common disk. It is up while any node is, and its seat is 0.
  StatusRow total;
  std::vector<const StatusRow*> nodes;  // by seat; they point into the status

  std::size_t nodes_up() const;
  // All nodes have the machine's status.
  bool is_uniform() const;
};

// In the order of the status. A lone node is a machine whose total is its own row.
std::vector<MachineRow> machines_of(const ClusterStatus& status);
std::vector<MachineRow> machines_of(ClusterStatus&&) = delete;
bool shares_machines(const ClusterStatus& status);

// What `no_answer` and other reports without node ids call this node: its address, with the peer
// port if it is a further node of its machine.
std::string node_address(const StatusRow& node);
// As full_name(), but a first node is "db1.1", since "db1" means its whole machine.
std::string seat_name(const StatusRow& node, bool has_dcs);
// It is up, and has answered in time.
bool has_answered(const ClusterStatus& status, const StatusRow& node);

}  // namespace parley::client
