#include "node/refusal_watch.h"

#include <algorithm>
#include <utility>

#include "membership/peer_calls.h"

namespace parley::node {
namespace {

constexpr Duration kRefusalProbeInterval = 3s;
constexpr std::size_t kMaxDownProbed = 8;

}  // namespace

RefusalWatch::RefusalWatch(runtime::Loop& loop, runtime::Rpc& rpc, const crypto::Secrets& secrets,
                           std::function<membership::ViewPtr()> view)
    : loop_(loop), rpc_(rpc), view_(std::move(view)), calls_(loop, rpc), timer_(loop) {
  rpc_.observe_dials([this](const Endpoint& peer, const Result<ClusterId>& cluster) {
    if (cluster) return refusals_.on_accepted(peer, !cluster->is_nil());
    refusals_.on_refused(loop_.now(), peer, cluster.error().message);
    schedule();
  });
  set_secrets(secrets);
  schedule();
}

void RefusalWatch::set_secrets(const crypto::Secrets& secrets) {
  const std::string used = secrets.empty() ? "" : secrets.front().fingerprint();
  if (std::exchange(fingerprint_, used) != used) refusals_ = {};
}

void RefusalWatch::schedule() {
  if (timer_.pending() || (fingerprint_.empty() && refusals_.empty())) return;
  timer_.after(kRefusalProbeInterval, [this] {
    refusals_.expire(loop_.now());
    if (const auto view = view_()) ask(*view);
    schedule();
  });
}

void RefusalWatch::ask(const membership::View& view) {
  // The answer does not matter, so the call is the cheapest one.
  const auto dial = [this](const Endpoint& peer) {
    calls_.call(membership::kClock, {.at = peer, .timeout = 1s}, {}, [](const Status&) {});
  };
  std::vector<Endpoint> down;
  for (const membership::Member& member : view.members) {
    if (!refusals_.reason_of(member.record.peer()).empty()) {
      dial(member.record.peer());
    } else if (!view.is_up(member.record.node)) {
      down.push_back(member.record.peer());
    }
  }
  for (std::size_t i = 0; i < std::min(down.size(), kMaxDownProbed); ++i)
    dial(down[next_down_++ % down.size()]);
}

}  // namespace parley::node
