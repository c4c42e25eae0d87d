#include "tools/daemon/machine/node_choice.h"

#include <algorithm>
#include <tuple>

#include "tools/daemon/machine/supervision.h"

namespace parley::daemon {

void NodeChoice::on_report(NodeNumber number, const NodeReport& report) {
  State& node = nodes_[number];
  if (report.at <= node.reported_at) return;  // an earlier process may have written it
  node.reported_at = report.at;
  node.is_ready = report.not_ready.empty();
}

NodeNumber NodeChoice::pick(const std::set<NodeNumber>& listening, NodeNumber last,
                            Instant now) const {
  return std::ranges::min(listening, {}, [&](NodeNumber number) {
    const auto found = nodes_.find(number);
    const State node = found == nodes_.end() ? State{} : found->second;
    const bool is_ready = node.is_ready && now - node.reported_at <= Supervision::kMaxSilence;
    return std::tuple(!is_ready, node.stalled_at > node.reported_at, is_ready && number <= last);
  });
}

}  // namespace parley::daemon
