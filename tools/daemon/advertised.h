// What others are told about where this node is, settled before it starts.
#pragma once

#include "base/log.h"
#include "node/node_config.h"
#include "runtime/resolver.h"

namespace parley::daemon {

// Makes node.advertise an address: a name is looked up, for a minute if need be, and a node that
// listens on a wildcard takes its machine's only address. InvalidArgument: there is no such thing.
Status settle_advertised(node::NodeConfig& node, const Logger& log,
                         const runtime::LookUp& look_up = runtime::ask_system,
                         Duration patience = 60s);

}  // namespace parley::daemon
