#include "node/peer_refusals.h"

#include <algorithm>

#include "membership/layout/machines.h"
#include "membership/machine_majority.h"

namespace parley::node {

void PeerRefusals::on_refused(Instant now, const Endpoint& peer, std::string reason) {
  refusals_[peer] = {now, std::move(reason)};
}

void PeerRefusals::on_accepted(const Endpoint& peer, bool is_in_cluster) {
  refusals_.erase(peer);
  if (is_in_cluster && accepted_by_.size() <= membership::kMaxSeats) accepted_by_.insert(peer);
}

void PeerRefusals::expire(Instant now) {
  std::erase_if(refusals_, [now](const auto& one) { return now - one.second.at > kMaxAge; });
}

std::string PeerRefusals::reason_of(const Endpoint& peer) const {
  const auto found = refusals_.find(peer);
  return found == refusals_.end() ? "" : found->second.reason;
}

std::optional<std::string> PeerRefusals::not_ready(const membership::View& view) const {
  if (refusals_.empty()) return std::nullopt;
  membership::MachineMajority refusing;
  for (const membership::Member& one : view.members)
    refusing.add_voter(one.record, refusals_.contains(one.record.peer()));
  const bool was_accepted = std::ranges::any_of(accepted_by_, [&view](const Endpoint& at) {
    const membership::Member* member = view.find_peer(at);
    return member == nullptr || !on_own_machine(view, member->record.node);
  });
  if (refusing.machines() < 2) return std::nullopt;
  if (was_accepted && !refusing.is_reached()) return std::nullopt;
  const auto& [peer, refusal] = *refusals_.begin();
  return "the other nodes refuse this one, such as " + to_text(peer) + " (" + refusal.reason + ")";
}

}  // namespace parley::node
