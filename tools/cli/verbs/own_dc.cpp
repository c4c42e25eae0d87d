#include "tools/cli/verbs/own_dc.h"

#include <algorithm>

#include "tools/cli/print/output.h"
#include "tools/cli/verbs/machine_counts.h"

namespace parley::cli {

Status check_dc_exists(const client::ClusterStatus& status, const std::string& dc) {
  if (std::ranges::count(status.dcs, dc) > 0) return Done{};
  return invalid("there is no data centre '" + dc + "': this cluster has " +
                 (status.dcs.empty() ? "none" : comma_list(status.dcs)));
}

Result<std::string> own_dc(client::Client& client, const CommandLine& line,
                           const client::ClusterStatus& status) {
  if (status.dcs.empty()) return std::string();
  if (!line.dc.empty()) {
    if (const Status exists = check_dc_exists(status, line.dc); !exists) return exists.error();
    return line.dc;
  }
  const auto info = client.info();
  if (!info) return info.error();
  const auto row = std::ranges::find(status.nodes, info->node, &client::StatusRow::node);
  return row == status.nodes.end() ? info->dc : row->dc;
}

std::vector<std::string> endpoints_in_dc(const client::ClusterStatus& status,
                                         const std::string& dc) {
  std::vector<std::string> endpoints;
  for (const bool is_up : {true, false}) {
    for (const client::MachineRow& machine : machines_of(status)) {
      if (machine.total.dc == dc && (machine.nodes_up() > 0) == is_up)
        endpoints.push_back(machine_endpoint(machine));
    }
  }
  return endpoints;
}

std::string unreachable_dcs_note(const client::ClusterStatus& status,
                                 const client::KeyspaceInfo& keyspace) {
  std::vector<std::string> dcs;
  for (const client::DcFactor& one : keyspace.factors) {
    const auto answers = [&](const client::StatusRow& node) {
      return node.dc == one.dc && has_answered(status, node);
    };
    if (std::ranges::none_of(status.nodes, answers)) dcs.push_back(one.dc);
  }
  if (dcs.empty()) return "";
  return "no node in " + comma_list(dcs) +
         " is reachable, so recent writes that were made there may be missing";
}

}  // namespace parley::cli
