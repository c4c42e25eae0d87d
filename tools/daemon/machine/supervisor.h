// The supervisor: the process of `parleyd --nodes`, which runs each node as a child with the same
// command line. It is the driver of supervision.h (docs/internals/machines.md).
#pragma once

#include <optional>

#include "tools/daemon/daemon_config.h"
#include "tools/daemon/service_report.h"

namespace parley::daemon {

struct SupervisorWorld {
  const DaemonConfig& config;
  char** argv;
  bool is_configured_by_pipe;
  ServiceReport& service;
  std::optional<Duration> keep_alive_interval;
  Logger log;
};

// Several nodes are wanted, or the data directory has several.
bool needs_supervisor(const DaemonConfig& config);
// InvalidArgument: these nodes cannot run with that configuration.
Status check_machine(const SupervisorWorld& world);

// A first node whose folder `nodes` is gone finds the others in its layout. This records
// them in its data directory. True: it has to go on under a supervisor.
bool adopt_further_nodes(const DaemonConfig& config, const membership::ViewPtr& view);

// Returns the exit code once all nodes have ended. Only the main thread may call it, since children
// are killed when the thread that started them ends.
int supervise(const SupervisorWorld& world);

}  // namespace parley::daemon
