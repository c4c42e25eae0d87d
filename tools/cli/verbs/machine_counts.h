// What verbs need to know of the machines in a status. Pure.
#pragma once

#include <functional>

#include "api/schema/machine_rows.h"

namespace parley::cli {

// The most copies that a key can have, in one centre or (with "") in all. Machines that leave do
// not count.
std::size_t owning_machines(const client::ClusterStatus& status, const std::string& dc = "");

// The addresses of the nodes that pass the test. One stands for a machine of which all nodes do.
std::vector<std::string> addresses_where(const client::ClusterStatus& status,
                                         const std::function<bool(const client::StatusRow&)>& test);

// The configured client port, at which any of its nodes answers. A firewall may pass no other.
std::string machine_endpoint(const client::MachineRow& machine);

// "machines" if some have several nodes, and otherwise "nodes".
inline const char* unit_of(const client::ClusterStatus& status) {
  return shares_machines(status) ? "machines" : "nodes";
}

}  // namespace parley::cli
