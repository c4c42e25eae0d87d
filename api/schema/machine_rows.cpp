#include "api/schema/machine_rows.h"

#include <algorithm>
#include <map>
#include <tuple>

#include "base/address.h"

namespace parley::client {
namespace {

StatusRow machine_total(const ClusterStatus& status, const MachineRow& machine) {
  StatusRow total = *machine.nodes.front();
  total.seat = 0;
  for (const StatusRow* node : machine.nodes) {
    if (node == machine.nodes.front()) continue;
    total.load_bytes += node->load_bytes;
    total.owns += node->owns;  // exact, since no key has two replicas on a machine
    total.tokens += node->tokens;
    total.hints_for += node->hints_for;
    total.faults += node->faults;
  }
  if (machine.nodes_up() > 0 && !total.status.empty()) total.status[0] = 'U';
  // The lowest current report counts, as that node is the first to refuse writes.
  const StatusRow* disk = std::ranges::min(machine.nodes, {}, [&status](const StatusRow* node) {
    return std::tuple(node->capacity_bytes == 0, !has_answered(status, *node), node->free_bytes);
  });
  total.free_bytes = disk->free_bytes;
  total.capacity_bytes = disk->capacity_bytes;
  return total;
}

}  // namespace

std::size_t MachineRow::nodes_up() const {
  return static_cast<std::size_t>(std::ranges::count_if(
      nodes, [](const StatusRow* node) { return node->status.starts_with('U'); }));
}

bool MachineRow::is_uniform() const {
  return std::ranges::all_of(
      nodes, [this](const StatusRow* node) { return node->status == total.status; });
}

std::vector<MachineRow> machines_of(const ClusterStatus& status) {
  std::vector<MachineRow> out;
  std::map<std::uint64_t, std::size_t> places;
  for (const StatusRow& node : status.nodes) {
    const std::size_t place =
        node.machine == 0 ? out.size() : places.emplace(node.machine, out.size()).first->second;
    if (place == out.size()) out.emplace_back();
    out[place].nodes.push_back(&node);
  }
  for (MachineRow& machine : out) {
    std::ranges::stable_sort(machine.nodes, {}, &StatusRow::seat);
    machine.total = machine_total(status, machine);
  }
  return out;
}

bool shares_machines(const ClusterStatus& status) {
  return std::ranges::any_of(status.nodes, [](const StatusRow& node) { return node.machine != 0; });
}

std::string node_address(const StatusRow& node) {
  return node.seat > 1 ? to_text(Endpoint{node.address, node.peer_port}) : node.address;
}

std::string seat_name(const StatusRow& node, bool has_dcs) {
  return full_name(node, has_dcs) + (node.seat == 1 && !node.name.empty() ? ".1" : "");
}

bool has_answered(const ClusterStatus& status, const StatusRow& node) {
  return node.status.starts_with('U') &&
         std::ranges::count(status.no_answer, node_address(node)) == 0;
}

}  // namespace parley::client
