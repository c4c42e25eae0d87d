#include "tools/daemon/machine/node_settings.h"

#include <sched.h>

#include <algorithm>
#include <fstream>
#include <map>
#include <thread>

#include "base/text.h"
#include "membership/machine_ports.h"
#include "storage/disk/memory_limit.h"
#include "tools/daemon/machine/node_folders.h"

namespace parley::daemon {
namespace {

// A node keeps its loop and its disk's threads busy.
constexpr double kCoresPerNode = 2;
constexpr std::uint64_t kMinNodeMemory = 512_MiB;

using membership::own_client_port;
using membership::own_peer_port;

// Each with its use. The usual port of the HTTP API is left out, since it gives way to any other.
std::multimap<std::uint32_t, std::string> ports_in_use(const node::NodeConfig& node,
                                                       NodeNumber last) {
  std::multimap<std::uint32_t, std::string> ports = {{node.client_port, "--client-port"},
                                                     {node.http_port, "--http-port"},
                                                     {node.redis_port, "--redis-port"}};
  if (node.api_port_asked) ports.emplace(node.api_port, "--api-port");
  ports.erase(0);
  for (NodeNumber number = kFirstNode; number <= last; ++number) {
    const std::string of_node = " port of node " + std::to_string(number);
    ports.emplace(own_client_port(node.client_port, number), "the client" + of_node);
    ports.emplace(own_peer_port(node.peer_port, number), "the peer" + of_node);
  }
  return ports;
}

std::string name_below(const std::string& machine, NodeNumber number) {
  return machine.empty() ? "" : machine + "." + std::to_string(number);
}

double within_quota(double cores, const std::string& folder) {
  double quota = 0, period = 0;
  if (!(std::ifstream(folder + "/cpu.max") >> quota >> period)) {
    std::ifstream(folder + "/cpu.cfs_quota_us") >> quota;
    std::ifstream(folder + "/cpu.cfs_period_us") >> period;
  }
  return quota > 0 && period > 0 ? std::min(cores, quota / period) : cores;
}

}  // namespace

double usable_cores(const std::string& root) {
  double cores = std::thread::hardware_concurrency();
  if (cpu_set_t allowed; sched_getaffinity(0, sizeof allowed, &allowed) == 0)
    cores = CPU_COUNT(&allowed);
  for (const std::string& folder : storage::cgroup_folders("cpu", root))
    cores = within_quota(cores, folder);
  return cores;
}

NodeNumber fitting_nodes(double cores, std::uint64_t memory) {
  const auto fitting =
      std::min(static_cast<std::uint64_t>(cores / kCoresPerNode), memory / kMinNodeMemory);
  return static_cast<NodeNumber>(std::clamp<std::uint64_t>(fitting, 1, kMaxNodes));
}

Status check_nodes(const DaemonConfig& config, NodeNumber last) {
  const node::NodeConfig& node = config.node;
  const auto wrong_port = [](const std::string& what) {
    return invalid("--nodes: the first node has its own client port " +
                   std::to_string(membership::kFirstClientPortStep) +
                   " above --client-port, and the others have theirs in steps of " +
                   std::to_string(membership::kPortStep) +
                   " from --client-port and --peer-port, so " + what);
  };
  const auto ports = ports_in_use(node, last);
  for (const auto& [port, use] : ports) {
    if (port > UINT16_MAX) return wrong_port(use + " would be above 65535");
    if (const std::string& other = ports.lower_bound(port)->second; other != use)
      return wrong_port(other + " and " + use + " would both be " + std::to_string(port));
  }
  if (config.advertise && own_peer_port(config.advertise->port, last) > UINT16_MAX)
    return wrong_port("that of --advertise would be above 65535");
  if (name_below(node.node_name, last).size() <= kNameBytesMost) return Done{};
  return invalid("--name is too long for --nodes: " + name_below(node.node_name, last) +
                 " has over " + std::to_string(kNameBytesMost) + " characters");
}

Status take_seat(DaemonConfig& config, const membership::MachineSeat& seat) {
  node::NodeConfig& node = config.node;
  node.seat = seat;
  if (Status fits = check_nodes(config, seat.number); !fits) return fits;
  if (!node.api_port_asked && ports_in_use(node, seat.number).contains(node.api_port))
    node.api_port = 0;
  node.shared.client_port = node.client_port;
  node.client_port = static_cast<std::uint16_t>(own_client_port(node.client_port, seat.number));
  if (seat.number == kFirstNode) return Done{};
  // A derived certificate has the names of the seeds, whichever node answers.
  for (const Endpoint& seed : node.seeds) node.own_names.push_back(seed.address);
  // With the first node as its only seed, it can neither found a cluster nor join another one.
  node.seeds = {node.reached_at()};
  node.found = config.has_own_secret = false;
  node.data_dir = NodeFolders(node.data_dir).path(seat.number);
  node.node_name = name_below(node.node_name, seat.number);
  const auto raise = [&seat](std::uint16_t& port) {
    port = static_cast<std::uint16_t>(own_peer_port(port, seat.number));
  };
  raise(node.peer_port);
  if (node.advertise) raise(node.advertise->port);
  config.advertise = node.advertise;
  return Done{};
}

std::string explain_at_seat(const Error& error, const std::string& data_dir, NodeNumber number) {
  std::string text = error.message + " (this is node " + std::to_string(number) + " of the machine";
  // Other errors that advise this, such as a removal, are about the whole machine.
  if (error.code == ErrorCode::Damaged && error.message.find("--data-dir") != std::string::npos) {
    text += number == kFirstNode ? ", so keep the folder nodes and any secret"
                                 : ", so empty only " + NodeFolders(data_dir).path(number);
  }
  return text + ")";
}

}  // namespace parley::daemon
