// NodeChoice: which node of a machine gets the next connection to a shared port. A decider.
//
// Nodes that are ready come before those that are not, and among both, those that have stalled come
// last. Without a ready node the lowest number answers, and tells its clients why it cannot serve.
#pragma once

#include <map>
#include <set>

#include "tools/daemon/machine/node_report.h"

namespace parley::daemon {

class NodeChoice {
 public:
  void on_report(NodeNumber number, const NodeReport& report);
  // The node has left a connection waiting. That counts until its next report.
  void on_stall(NodeNumber number, Instant now) { nodes_[number].stalled_at = now; }
  void on_exit(NodeNumber number, Instant now) { nodes_[number] = {.reported_at = now}; }

  // Of the best nodes in `listening`, the next one above `last`, or else the lowest.
  NodeNumber pick(const std::set<NodeNumber>& listening, NodeNumber last, Instant now) const;

 private:
  struct State {
    Instant reported_at{}, stalled_at{};
    bool is_ready = false;
  };
  std::map<NodeNumber, State> nodes_;
};

}  // namespace parley::daemon
