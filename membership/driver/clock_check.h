// ClockCheck: compares this node's wall clock with those of the other members. The driver of
// peer_clocks.h.
//
// Answers to pings and to calls are the samples. The log says when this clock goes out of bounds,
// and when it is back. Members are asked out of turn when a clock has jumped, and when the
// cluster's time is wanted and too few samples are fresh.
#pragma once

#include <functional>
#include <optional>

#include "membership/driver/clock_witnesses.h"
#include "membership/driver/world.h"
#include "membership/peer_clocks.h"

namespace parley::membership {

class ClockCheck {
 public:
  // `probe` has a member probed out of turn.
  ClockCheck(const GossipWorld& world, const ViewPublisher& views,
             std::function<void(const NodeId&)> probe, MetricRegistry& metrics);

  void serve(runtime::Rpc& rpc);
  void on_answer(const NodeId& node, WallTime wall, Instant now, Duration round_trip);
  PeerClocks& samples() { return samples_; }

  // See Gossiper for these.
  std::optional<Duration> clock_off() const;
  ClusterTime cluster_time();
  std::optional<DcSkew> dc_skew() const;
  bool compare(ClockComparison request);
  void refresh(Instant since) { ask_members(since, true); }

 private:
  void follow_layout();
  void on_sample();
  bool is_settling();
  void ask_members(Instant since, bool is_urgent);

  const GossipWorld& world_;
  const ViewPublisher& views_;
  const std::function<void(const NodeId&)> probe_;
  PeerClocks samples_;
  std::shared_ptr<const Layout> layout_;  // whose members samples_ knows
  ClockWitnesses witnesses_, local_witnesses_;
  Instant next_probes_{}, next_calls_{};
  bool is_off_ = false;  // as last logged
  const Gauge off_seconds_, off_millis_, heard_;
  Lifetime alive_;
};

}  // namespace parley::membership
