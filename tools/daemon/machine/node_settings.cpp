#include "tools/daemon/machine/node_settings.h"

#include <sched.h>

#include <algorithm>
#include <array>
#include <fstream>
#include <map>
#include <thread>

#include "base/text.h"
#include "storage/disk/memory_limit.h"
#include "tools/daemon/machine/node_folders.h"

namespace parley::daemon {
namespace {

// A node keeps its loop and its disk's threads busy.
constexpr double kCoresPerNode = 2;
constexpr std::uint64_t kMinNodeMemory = 512_MiB;

constexpr std::array<std::pair<const char*, std::uint16_t api::NodeConfig::*>, 5> kNodePorts = {
    {{"--client-port", &api::NodeConfig::client_port},
     {"--peer-port", &api::NodeConfig::peer_port},
     {"--http-port", &api::NodeConfig::http_port},
     {"--api-port", &api::NodeConfig::api_port},
     {"--redis-port", &api::NodeConfig::redis_port}}};

std::uint32_t port_of(std::uint16_t first, NodeNumber number) {
  return first == 0 ? 0 : first + (number - kFirstNode) * kPortStep;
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
  if (last == kFirstNode) return Done{};
  const api::NodeConfig& node = config.node;
  const auto wrong_port = [](const std::string& what) {
    return invalid("--nodes: the ports of each node are " + std::to_string(kPortStep) +
                   " above those of the one before, so " + what);
  };
  std::map<std::uint32_t, std::string> users;
  for (const auto& [flag, member] : kNodePorts) {
    const bool is_optional = member == &api::NodeConfig::api_port && !node.api_port_asked;
    if (node.*member == 0 || is_optional) continue;
    for (NodeNumber number = kFirstNode; number <= last; ++number) {
      const std::uint32_t port = port_of(node.*member, number);
      const std::string user = flag + (" of node " + std::to_string(number));
      if (port > UINT16_MAX) return wrong_port(user + " would be above 65535");
      if (const auto [other, is_free] = users.emplace(port, user); !is_free)
        return wrong_port(user + " and " + other->second + " would both be " +
                          std::to_string(port));
    }
  }
  if (config.advertise && port_of(config.advertise->port, last) > UINT16_MAX)
    return wrong_port("that of --advertise would be above 65535");
  if (name_below(node.node_name, last).size() <= kNameBytesMost) return Done{};
  return invalid("--name is too long for --nodes: " + name_below(node.node_name, last) +
                 " has over " + std::to_string(kNameBytesMost) + " characters");
}

Status take_seat(DaemonConfig& config, const membership::MachineSeat& seat) {
  api::NodeConfig& node = config.node;
  node.seat = seat;
  if (seat.number == kFirstNode) return Done{};
  if (Status fits = check_nodes(config, seat.number); !fits) return fits;
  // With the first node as its only seed, it can neither found a cluster nor join another one.
  node.seeds = {node.reached_at()};
  node.found = config.has_own_secret = false;
  node.data_dir = NodeFolders(node.data_dir).path(seat.number);
  node.node_name = name_below(node.node_name, seat.number);
  const auto raise = [&seat](std::uint16_t& port) {
    port = static_cast<std::uint16_t>(port_of(port, seat.number));
  };
  for (const auto& [flag, member] : kNodePorts) raise(node.*member);
  if (node.advertise) raise(node.advertise->port);
  config.advertise = node.advertise;
  return Done{};
}

}  // namespace parley::daemon
