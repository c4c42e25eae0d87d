#include "api/node/peer_refusals.h"

#include <algorithm>

namespace parley::api {

void PeerRefusals::on_refused(Instant now, const Endpoint& peer, std::string reason) {
  refusals_[peer] = {now, std::move(reason)};
}

void PeerRefusals::on_accepted(const Endpoint& peer, bool is_in_cluster) {
  refusals_.erase(peer);
  was_accepted_ = was_accepted_ || is_in_cluster;
}

void PeerRefusals::expire(Instant now) {
  std::erase_if(refusals_, [now](const auto& one) { return now - one.second.at > kMaxAge; });
}

std::string PeerRefusals::reason_of(const Endpoint& peer) const {
  const auto found = refusals_.find(peer);
  return found == refusals_.end() ? "" : found->second.reason;
}

std::optional<std::string> PeerRefusals::not_ready(const membership::View& view) const {
  if (refusals_.empty() || view.members.size() < 2) return std::nullopt;
  const auto refusing = std::ranges::count_if(
      view.members, [this](const auto& one) { return refusals_.contains(one.record.peer()); });
  if (was_accepted_ && 2 * refusing <= std::ssize(view.members)) return std::nullopt;
  const auto& [peer, refusal] = *refusals_.begin();
  return "the other nodes refuse this one, such as " + to_text(peer) + " (" + refusal.reason + ")";
}

}  // namespace parley::api
