// ClockCheck: compares this node's wall clock with those of the other members. The driver of
// peer_clocks.h.
//
// Each answer to a ping is a sample. The log says when this clock goes out of bounds, and when it
// is back. While the cluster's time is unconfirmed, asking for it has the members probed whose
// clocks were not heard yet.
#pragma once

#include <functional>
#include <optional>

#include "membership/driver/world.h"
#include "membership/peer_clocks.h"

namespace parley::membership {

class ClockCheck {
 public:
  // `probe` has a member probed out of turn.
  ClockCheck(const GossipWorld& world, std::function<void(const NodeId&)> probe,
             MetricRegistry& metrics);

  void on_answer(const NodeId& node, WallTime wall, Instant now, Duration round_trip);
  PeerClocks& samples() { return samples_; }

  // See Gossiper for these two. `view` may be null.
  std::optional<Duration> clock_off() const;
  ClusterTime cluster_time(const ViewPtr& view);

 private:
  const GossipWorld& world_;
  const std::function<void(const NodeId&)> probe_;
  PeerClocks samples_;
  Instant next_probes_{};
  bool is_off_ = false;  // as last logged
  const Gauge off_seconds_, off_millis_, heard_;
};

}  // namespace parley::membership
