#include "node/start/wait_reason.h"

#include "base/option.h"
#include "membership/identity/acceptance.h"
#include "membership/machine_majority.h"
#include "membership/node_address.h"

namespace parley::node {

std::optional<std::string> wait_reason(const StartMachine& machine, const std::string& details) {
  using enum StartMachine::State;
  const std::string awaits_disk = std::string("it waits for ") + membership::kAwaitsDisk;
  if (machine.awaits_disk()) return awaits_disk;
  switch (machine.is_stopping() ? Ended : machine.state()) {
    case Ended:
    case Ending: return "this node is stopping";
    case Opening:
    case SavingBoot:
    case ResolvingSeeds: return "this node is starting";
    case Preparing: return awaits_disk;
    case NoView: return details.empty() ? "this node is starting" : "it waits for " + details;
    case Rebuilding: return "rebuilding: " + details;
    case AwaitingUsers: return "it asks the other members for their users";
    case AwaitingRoom:
    case Erasing:
    case OldDisk:
    case MayRunTwice:
    case Joining: return details;
    case Serving: break;
  }
  return std::nullopt;
}

std::string describe(const repair::Comparisons& compared, const membership::View* view,
                     const std::string& obstacle) {
  if (!compared.known) return "no ring yet";
  std::string text = std::to_string(compared.co_owners - compared.missing.size()) + " of " +
                     std::to_string(compared.co_owners) + " co-owners compared";
  const char* before = "; missing: ";
  bool is_one_down = false;
  for (const NodeId& node : compared.missing) {
    const auto* member = view != nullptr ? view->find(node) : nullptr;
    if (member == nullptr) continue;
    text += before + node_address(member->record) + (member->is_up() ? "" : " (down)");
    if (member->is_link_broken)
      text += " (no connection to its port " + std::to_string(member->record.peer_port) + ")";
    is_one_down |= !member->is_up();
    before = ", ";
  }
  if (is_one_down) return text + "; start, replace or remove the members that are down";
  return obstacle.empty() || compared.missing.empty() ? text
                                                      : text + "; it may wait for " + obstacle;
}

std::string has_old_disk(const std::string& missing) {
  return "rebuilding: the disk is from before a purge" +
         (missing.empty()
              ? ""
              : "; missing: " + missing + "; start, replace or remove it if it is down");
}

std::string lacks_room(std::uint64_t needed_bytes) {
  return "rebuilding: the disk is from before a purge, and needs " +
         std::to_string(needed_bytes / 1_MiB + 1) +
         " MiB free beyond its reserve to set that data aside; make room, or start with --set "
         "purge.erase_old_disk=true, which loses the writes that no other node has";
}

std::optional<std::string> awaits_majority(const membership::Gossiper& gossiper, Duration uptime,
                                           Duration timeout) {
  if (uptime >= timeout || !gossiper.previous_address()) return std::nullopt;
  auto rows = gossiper.gossip();
  const auto has_heard_most = [&rows] {
    membership::MachineMajority heard;
    for (const auto& row : rows) heard.add_voter(row.member.record, row.last_heard_ms >= 0);
    return heard.is_reached();
  };
  if (has_heard_most()) return std::nullopt;
  std::erase_if(rows, [view = gossiper.view()](const auto& row) {
    return view != nullptr && !view->is_local(row.member.record.node);
  });
  if (has_heard_most()) return std::nullopt;
  return "it has a new address, and looks for a majority of the members for up to " +
         duration_text(timeout);
}

}  // namespace parley::node
