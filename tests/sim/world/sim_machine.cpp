#include "tests/sim/world/sim_machine.h"

#include <algorithm>

#include "membership/machine_ports.h"
#include "tests/sim/world/sim_process.h"
#include "tools/daemon/machine/node_report.h"

namespace parley::sim {

void SimMachine::add(SimProcess& node) {
  nodes_.push_back(&node);
  set_wanted(nodes_.size());
  node.config().client_port = static_cast<std::uint16_t>(
      membership::own_client_port(first().config().client_port, number_of(node)));
}

std::vector<fake::Node*> SimMachine::hosts() const {
  std::vector<fake::Node*> out;
  out.reserve(nodes_.size());
  for (SimProcess* node : nodes_) out.push_back(&node->host());
  return out;
}

const std::string& SimMachine::name() const { return first().name(); }

std::uint32_t SimMachine::number_of(const SimProcess& node) const {
  return static_cast<std::uint32_t>(std::ranges::find(nodes_, &node) - nodes_.begin() + 1);
}

void SimMachine::supervise() {
  if (!is_shared() || !first().running() || first().host().paused()) return;
  daemon::NodeReport report = daemon::describe_machine(first().view());
  if (report.machine == 0) report = {.machine = gathered_id_, .can_grow = true, .is_joining = true};
  if (report.machine == 0) return;
  id_ = report.machine;
  if (!report.is_joining) joined_id_ = id_;
  for (SimProcess* node : further_nodes()) {
    const std::uint32_t number = number_of(*node);
    if (report.members.contains(number) || replaced_.contains(number) ||
        (report.can_grow && wants(*node)))
      folders_.insert(number);
    if (node->ready()) replaced_.erase(number);
    // A first node whose join was aborted begins another machine.
    if (!node->running() || node->config().seat.machine == id_) continue;
    node->die(Death::Kill);
    node->start();
  }
}

void SimMachine::configure(SimProcess& node, node::NodeEvents& events) {
  node::NodeConfig& config = node.config();
  if (node.is_further()) {
    const node::NodeConfig& shared = first().config();
    const std::uint32_t number = number_of(node);
    config.seat = {id_, number};
    config.machine.is_replaced = replaced_.contains(number);
    config.seeds = {shared.reached_at()};
    config.replace = shared.replace;
    config.node_name =
        shared.node_name.empty() ? "" : shared.node_name + "." + std::to_string(number);
    return;
  }
  gathered_id_ = 0;
  config.seat = {folders_.empty() ? 0 : joined_id_};
  config.machine = {wanted_};
  for (const std::uint32_t number : folders_)
    config.machine.further_peers.push_back(nodes_.at(number - 1)->config().reached_at());
  events.gathers = [this](std::uint64_t machine) { gathered_id_ = machine; };
  events.replaces_machine = [this](std::uint64_t, const std::vector<std::uint32_t>& seats) {
    for (const std::uint32_t number : seats) {
      if (!folders_.contains(number)) replaced_.insert(number);
    }
  };
}

void SimMachine::forget(const SimProcess& node) {
  const auto is_gone = [&](std::uint32_t one) {
    return !node.is_further() || one == number_of(node);
  };
  std::erase_if(folders_, is_gone);
  std::erase_if(replaced_, is_gone);
  if (!node.is_further()) id_ = joined_id_ = 0;
}

void SimMachine::die(Death how) const {
  for (SimProcess* node : nodes_) node->die(how);
}

std::vector<SimProcess*> whole_machines(const std::vector<SimProcess*>& firsts) {
  std::vector<SimProcess*> out;
  for (const SimProcess* first : firsts)
    out.insert(out.end(), first->machine().nodes().begin(), first->machine().nodes().end());
  return out;
}

}  // namespace parley::sim
