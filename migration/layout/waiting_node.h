// A node whose saved state is from before the formats of 0.6 first runs as this one, which serves
// nothing. It is the driver of upgrade_wait.h: it saves the state anew, and asks for a restart.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "node/node.h"

namespace parley::migration {

bool has_old_state(const storage::Store& store);

// The arguments are those of node::make_node(), and the addresses of --upgrade-without. The store
// must have an old state.
std::unique_ptr<node::Node> make_waiting_node(const node::NodeConfig& config,
                                              std::vector<std::string> without,
                                              std::unique_ptr<storage::Store> store,
                                              runtime::Loop& loop, runtime::Network& network,
                                              Random random, const Logger& log,
                                              MetricRegistry& metrics, node::NodeEvents events,
                                              runtime::Resolver* resolver = nullptr);

}  // namespace parley::migration
