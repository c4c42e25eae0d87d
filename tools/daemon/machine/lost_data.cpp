#include "tools/daemon/machine/lost_data.h"

#include <filesystem>

#include "base/replace_file.h"
#include "membership/machine_ports.h"
#include "storage/disk/data_directory.h"
#include "tools/daemon/machine/node_folders.h"

namespace parley::daemon {
namespace {

constexpr const char* kReplacedMarker = "/replacing";

}  // namespace

void read_machine_start(node::NodeConfig& node) {
  if (node.seat.number != kFirstNode) {
    std::error_code unknown;
    node.machine.is_replaced = std::filesystem::exists(node.data_dir + kReplacedMarker, unknown);
    return;
  }
  node.machine.further_peers.clear();
  for (const NodeNumber number : NodeFolders(node.data_dir).list()) {
    Endpoint& peer = node.machine.further_peers.emplace_back(node.reached_at());
    peer.port = static_cast<std::uint16_t>(membership::own_peer_port(peer.port, number));
  }
}

void mark_replaced(const node::NodeConfig& first, std::uint64_t machine,
                   const std::vector<std::uint32_t>& seats, const Logger& log) {
  const NodeFolders folders(first.data_dir);
  for (const NodeNumber number : seats) {
    // A node that runs already would not clear its marker.
    if (std::error_code unknown;
        std::filesystem::exists(folders.path(number) + "/parley.db", unknown))
      continue;
    Status marked = folders.add(number, machine);
    if (marked) marked = replace_file(folders.path(number) + kReplacedMarker, "", 0600);
    storage::give_to_owner(folders.path(number) + kReplacedMarker);
    if (!marked) log.warn("machine.not_recorded", {{"reason", marked.error().message}});
  }
}

void clear_replaced(const node::NodeConfig& node) {
  std::error_code unknown;
  if (node.machine.is_replaced) std::filesystem::remove(node.data_dir + kReplacedMarker, unknown);
}

}  // namespace parley::daemon
