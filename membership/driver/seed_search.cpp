#include "membership/driver/seed_search.h"

#include <algorithm>
#include <utility>

#include "membership/peer_calls.h"

namespace parley::membership {
namespace {

constexpr Duration kSearchTimeout = 1s;
constexpr std::size_t kMaxSeedsAsked = 8;

bool is_in_sight(const Swim::Peer& peer) { return peer.verified && is_up(peer.claim.liveness); }

}  // namespace

bool SeedSearch::are_all_in_sight() const {
  return !swim_.peers().empty() && std::ranges::all_of(swim_.peers(), [this](const auto& peer) {
    const NodeRecord* record = world_.local.records.find(peer.first);
    return (record != nullptr && record->ring.has_left()) || is_in_sight(peer.second);
  });
}

void SeedSearch::search() {
  if (world_.local.is_stopping) return;
  timer_.after(world_.options.dead_probe_interval(), [this] { search(); });
  if (are_all_in_sight()) return;
  std::vector<Endpoint> places;
  for (const Seed& seed : world_.seeds()) {
    for (const Endpoint& at : seed.at) {
      const bool is_seen = std::ranges::any_of(swim_.peers(), [&at](const auto& peer) {
        return peer.second.endpoint == at && is_in_sight(peer.second);
      });
      if (at != world_.local.self.peer() && !is_seen) places.push_back(at);
    }
  }
  for (std::size_t i = 0; i < std::min(places.size(), kMaxSeedsAsked); ++i) {
    const Endpoint& seed = places[next_seed_++ % places.size()];
    world_.rpc.call(kMemberSync, {seed, {}, kSearchTimeout},
                    exchange_.summary(guard_.is_accepted()),
                    std::bind_front(&SeedSearch::on_answer, this, seed));
  }
}

void SeedSearch::on_answer(const Endpoint& seed, const Result<MemberSync>& message) {
  if (world_.local.is_stopping) return;
  if (!message.ok()) {
    if (message.error().code == ErrorCode::WrongCluster)
      founder_.on_foreign_seed(seed, message.error());
    return;
  }
  if (message->sender == world_.local.self.node) return;
  SwimOutbox out;
  const auto peer = swim_.peers().find(message->sender);
  if (peer != swim_.peers().end() && peer->second.endpoint != seed) {
    swim_.on_later_boot(world_.loop.now(), message->sender, seed, out);
  } else {
    swim_.on_evidence(world_.loop.now(), message->sender, out);
  }
  sync_.take(*message, seed, out);
  world_.carry_out(std::move(out));
}

}  // namespace parley::membership
