// What a data directory tells a node that starts empty about the other nodes of its machine.
//
// When a first node takes a lost machine's place, it makes a folder with a marker for each further
// node. --replace counts for such a node only while the marker is there, so a flag that stays in
// the configuration does not speak for a later loss.
#pragma once

#include <cstdint>
#include <vector>

#include "base/log.h"
#include "node/node_config.h"

namespace parley::daemon {

// Sets `is_replaced` and `further_peers` in NodeConfig::machine, before each boot.
void read_machine_start(node::NodeConfig& node);
// Makes the folders and their markers, durably. A node without one asks a majority instead.
void mark_replaced(const node::NodeConfig& first, std::uint64_t machine,
                   const std::vector<std::uint32_t>& seats, const Logger& log);
// To be called when the node serves.
void clear_replaced(const node::NodeConfig& node);

}  // namespace parley::daemon
