// Every node serves the HTTP API at port 7404 though nobody asked it to. A second node of the same
// machine may have been told to use just this port, for whatever: then the first one gives it up.
#pragma once

#include "node/node_config.h"

namespace parley::node {

// Asks whoever has the port, if this node was told to use it. It blocks, a second for each step.
void claim_api_port(const NodeConfig& config);

}  // namespace parley::node
