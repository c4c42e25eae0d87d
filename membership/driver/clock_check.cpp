#include "membership/driver/clock_check.h"

#include <utility>

namespace parley::membership {
namespace {

constexpr Duration kClockProbePause = 50ms;

}  // namespace

ClockCheck::ClockCheck(const GossipWorld& world, std::function<void(const NodeId&)> probe,
                       MetricRegistry& metrics)
    : world_(world),
      probe_(std::move(probe)),
      off_seconds_(metrics, "membership_clock_off_seconds",
                   "How far this node's wall clock is ahead of the median of the members' clocks; "
                   "0: not known.",
                   [this] { return to_seconds(clock_off().value_or(Duration{0})); }),
      off_millis_(
          metrics, "membership_clock_off_milliseconds",
          "The same in milliseconds: the older name of parley_membership_clock_off_seconds.",
          [this] { return static_cast<double>(to_millis(clock_off().value_or(Duration{0}))); }),
      heard_(metrics, "membership_clocks_heard",
             "Members whose clocks this node has heard in this life; below half of them its own is "
             "not known to be right.",
             [this] { return static_cast<double>(samples_.heard_count()); }) {}

std::optional<Duration> ClockCheck::clock_off() const {
  return samples_.off(world_.loop.now(), world_.loop.wall(), world_.local.records.member_count());
}

void ClockCheck::on_answer(const NodeId& node, WallTime wall, Instant now, Duration round_trip) {
  samples_.heard(node, wall, now, round_trip);
  const std::optional<Duration> off = clock_off();
  if (!off) return;
  const bool is_off = std::chrono::abs(*off) > world_.options.clock_off_most();
  if (std::exchange(is_off_, is_off) == is_off) return;
  if (is_off) {
    world_.log.warn("membership.clock_off", {{"ahead_ms", to_millis(*off)}});
  } else {
    world_.log.info("membership.clock_agrees", {{"ahead_ms", to_millis(*off)}});
  }
}

ClusterTime ClockCheck::cluster_time(const ViewPtr& view) {
  const Instant now = world_.loop.now();
  const ClusterTime time =
      samples_.cluster_time(now, world_.loop.wall(), world_.local.records.member_count(),
                            world_.options.clock_off_most());
  if (time.source != ClusterTime::Source::Unconfirmed || !view || now < next_probes_ ||
      samples_.heard_count() == PeerClocks::kSamplesMost) {
    return time;
  }
  next_probes_ = now + kClockProbePause;
  for (const Member& member : view->members) {
    const NodeId& node = member.record.node;
    if (node != view->self && member.is_up() && !samples_.has_heard(node)) probe_(node);
  }
  return time;
}

}  // namespace parley::membership
