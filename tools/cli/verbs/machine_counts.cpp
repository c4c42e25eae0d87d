#include "tools/cli/verbs/machine_counts.h"

#include <algorithm>

#include "base/ids.h"
#include "membership/machine_ports.h"

namespace parley::cli {

std::size_t owning_machines(const client::ClusterStatus& status, const std::string& dc) {
  return static_cast<std::size_t>(
      std::ranges::count_if(machines_of(status), [&dc](const auto& one) {
        return one.total.tokens > 0 && !one.total.status.ends_with('L') &&
               (dc.empty() || one.total.dc == dc);
      }));
}

std::vector<std::string> addresses_where(
    const client::ClusterStatus& status,
    const std::function<bool(const client::StatusRow&)>& test) {
  std::vector<std::string> out;
  for (const client::MachineRow& machine : machines_of(status)) {
    if (std::ranges::all_of(machine.nodes, [&test](const auto* node) { return test(*node); })) {
      out.push_back(machine.total.address);
      continue;
    }
    for (const client::StatusRow* node : machine.nodes) {
      if (test(*node)) out.push_back(to_text(Endpoint{node->address, node->peer_port}));
    }
  }
  return out;
}

std::string machine_endpoint(const client::MachineRow& machine) {
  const client::StatusRow& last = *machine.nodes.back();
  const std::uint32_t step = last.seat > 1 ? membership::own_client_port(0, last.seat) : 0;
  return to_text(Endpoint{last.address, static_cast<std::uint16_t>(last.client_port - step)});
}

}  // namespace parley::cli
