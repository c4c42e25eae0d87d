#include "node/changes/join_witnesses.h"

#include <algorithm>

#include "membership/layout/change_progress.h"
#include "membership/node_address.h"
#include "membership/peer_calls.h"

namespace parley::node {

bool JoinWitnesses::have_confirmed(const membership::View& view) {
  const auto machine = view.find(view.self)->record.ring.machine_id();
  const bool has_any =
      std::ranges::any_of(witnesses_, [](const auto& one) { return one.second.has_confirmed; });
  bool have_all = true;
  for (const membership::Member& member : view.members) {
    const NodeId node = member.record.node;
    if (member.record.ring.machine_id() == machine || !is_present(view, node)) continue;
    Witness& witness = witnesses_[node];
    if (witness.has_confirmed || (has_any && member.is_link_broken && !view.is_local(node)))
      continue;
    have_all = false;
    if (std::exchange(witness.is_asked, true)) continue;
    calls_.call(membership::kPeerLinks, {member.record.peer(), node}, {view.self},
                [&witness](const auto& silent) {
                  const bool is_content = silent && silent->empty();
                  witness = {.has_confirmed = is_content, .has_failed = !is_content};
                });
  }
  return have_all;
}

std::string JoinWitnesses::obstacle(const membership::View& view) const {
  for (const auto& [node, witness] : witnesses_) {
    if (!witness.has_failed || !is_present(view, node)) continue;
    return "it waits until " + node_address(view.find(node)->record) + " can connect to it at " +
           to_text(view.find(view.self)->record.peer());
  }
  return {};
}

}  // namespace parley::node
