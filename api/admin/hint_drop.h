// Drops the hints for a node, a machine or all members, wherever they are kept.
#pragma once

#include "membership/peers.h"

namespace parley::api {

using HintTargets = std::vector<std::optional<NodeId>>;  // nullopt stands for all members

// As find_target(), but a machine's name or address means all its nodes.
Result<HintTargets> find_hint_targets(const membership::View& view, const std::string& text);

struct HintDrop {
  runtime::Loop& loop;
  membership::Peers& peers;  // It serves PeerDropHints for the local node.
  membership::ViewPtr view;
  HintTargets targets;  // not empty
  Instant deadline;
  std::function<void(Result<std::uint64_t>)> done;
  std::uint64_t dropped = 0;
};

// Unknown: some node has not answered, so hints may remain.
void drop_everywhere(HintDrop drop);

}  // namespace parley::api
