// How the verbs of `parley cluster` stop nodes, and how long they wait.
#pragma once

#include "tools/cli/line/command_line.h"
#include "tools/local/detached_cluster.h"

namespace parley::cli {

// What the kernel takes for SIGKILL, SIGSTOP and SIGCONT.
inline constexpr local::WallDuration kSignalPatience = std::chrono::seconds(10);

inline local::WallDuration limit_of(const CommandLine& line) {
  return std::chrono::duration_cast<local::WallDuration>(line.timeout);
}

// False: one of them still runs after `limit`.
bool stop_nodes(local::DetachedCluster& cluster, const local::DetachedCluster::Nodes& nodes,
                local::WallDuration limit);
// Kills those that do not stop in time, and returns them.
local::DetachedCluster::Nodes end_nodes(local::DetachedCluster& cluster,
                                        const local::DetachedCluster::Nodes& nodes,
                                        local::WallDuration limit);

}  // namespace parley::cli
