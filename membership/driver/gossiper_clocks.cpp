// How this node's clock compares with those of the other members.
#include "membership/driver/gossiper_internal.h"

namespace parley::membership {

void GossiperDriver::log_clock() {
  const std::optional<Duration> off = clock_off();
  if (!off) return;
  const bool is_off = std::chrono::abs(*off) > options_.clock_off_most();
  if (std::exchange(clock_is_off_, is_off) == is_off) return;
  if (is_off) {
    log_.warn("membership.clock_off", {{"ahead_ms", to_millis(*off)}});
  } else {
    log_.info("membership.clock_agrees", {{"ahead_ms", to_millis(*off)}});
  }
}

ClusterTime GossiperDriver::cluster_time() {
  constexpr Duration kProbePause = 50ms;
  const Instant now = loop_.now();
  const ClusterTime time =
      clocks_.cluster_time(now, loop_.wall(), records_.member_count(), options_.clock_off_most());
  if (time.source != ClusterTime::Source::Unconfirmed || !view_ || now < next_clock_probes_ ||
      clocks_.heard_count() == PeerClocks::kSamplesMost) {
    return time;
  }
  next_clock_probes_ = now + kProbePause;
  for (const Member& member : view_->members) {
    const NodeId& node = member.record.node;
    if (node != self_.node && member.is_up() && !clocks_.has_heard(node)) suspect_evidence(node);
  }
  return time;
}

}  // namespace parley::membership
