// ProbePort: the HTTP port of a process whose node has none, because it works on its database.
// /healthz is 200, and everything else is 503 with the reason. The users are in that database, so
// nobody logs in, and the reason must tell nothing of the cluster. Loop thread only.
#pragma once

#include "base/random.h"
#include "node/node_config.h"
#include "runtime/loop.h"
#include "runtime/network.h"

namespace parley::node {

class ProbePort {
 public:
  virtual ~ProbePort() = default;
};

// What a ProbePort reads of a configuration, as a copy for another thread.
std::unique_ptr<NodeConfig> probe_config(const NodeConfig& config);

// It listens as soon as the port is free. The loop's thread must have no KjPort of its own.
std::unique_ptr<ProbePort> make_probe_port(const NodeConfig& config, runtime::Loop& loop,
                                           runtime::Network& network, Random random,
                                           std::function<std::string()> reason);

}  // namespace parley::node
