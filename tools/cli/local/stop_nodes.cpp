#include "tools/cli/local/stop_nodes.h"

#include <csignal>

namespace parley::cli {
namespace {

using local::DetachedCluster;
using local::WallDuration;
using Nodes = DetachedCluster::Nodes;
using State = DetachedCluster::State;

}  // namespace

bool stop_nodes(DetachedCluster& cluster, const Nodes& nodes, WallDuration limit) {
  const auto begun = std::chrono::steady_clock::now();
  for (const std::size_t i : nodes) cluster.ask_to_end(i);
  return local::eventually(limit, [&] {
    for (const std::size_t i : nodes) {
      if (cluster.state(i) == State::Dead) continue;
      cluster.tell_wait(begun, i, "it is stopping");
      return false;
    }
    return true;
  });
}

Nodes end_nodes(DetachedCluster& cluster, const Nodes& nodes, WallDuration limit) {
  stop_nodes(cluster, nodes, limit);
  Nodes killed;
  for (const std::size_t i : nodes) {
    if (cluster.state(i) == State::Dead) continue;
    cluster.signal(i, SIGKILL);
    cluster.wait_dead(i, kSignalPatience);
    killed.push_back(i);
  }
  return killed;
}

}  // namespace parley::cli
