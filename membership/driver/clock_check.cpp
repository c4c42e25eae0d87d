#include "membership/driver/clock_check.h"

#include <algorithm>
#include <array>
#include <utility>

#include "membership/layout/layout.h"
#include "membership/peer_calls.h"

namespace parley::membership {
namespace {

constexpr Duration kClockCallPause = 50ms, kClockProbePause = 500ms;

}  // namespace

ClockCheck::ClockCheck(const GossipWorld& world, const ViewPublisher& views,
                       std::function<void(const NodeId&)> probe, MetricRegistry& metrics)
    : world_(world),
      views_(views),
      probe_(std::move(probe)),
      witnesses_(world, views, samples_, ClockWitnesses::Scope::Cluster,
                 [this] { return is_settling(); }),
      local_witnesses_(world, views, samples_, ClockWitnesses::Scope::OwnDc,
                       [this] { return is_settling(); }),
      off_seconds_(metrics, "membership_clock_off_seconds",
                   "How far this node's wall clock is ahead of the median of the members' clocks; "
                   "0: not known.",
                   [this] { return to_seconds(clock_off().value_or(Duration{0})); }),
      off_millis_(
          metrics, "membership_clock_off_milliseconds",
          "The same in milliseconds: the older name of parley_membership_clock_off_seconds.",
          [this] { return static_cast<double>(to_millis(clock_off().value_or(Duration{0}))); }),
      heard_(metrics, "membership_clocks_heard",
             "Members whose clocks this node has heard since it started; below half of them its "
             "own is not known to be right.",
             [this] { return static_cast<double>(samples_.heard_count()); }) {}

std::optional<Duration> ClockCheck::clock_off() const {
  return samples_.off(world_.loop.now(), world_.loop.wall(), world_.local.records.member_count());
}

void ClockCheck::serve(runtime::Rpc& rpc) {
  world_.rpc.serve(kClock, [](Done) { return Done{}; });
  rpc.listen_to_clocks(alive_.guard([this](const runtime::ClockReading& reading) {
    const NodeRecord* const record = world_.local.records.find(reading.node);
    if (record == nullptr || record->ring.has_left() || reading.node == world_.local.self.node)
      return;
    samples_.heard(reading, world_.loop.now());
    on_sample();
  }));
}

void ClockCheck::on_answer(const NodeId& node, WallTime wall, Instant now, Duration round_trip) {
  samples_.heard(node, wall, now, round_trip);
  on_sample();
}

void ClockCheck::follow_layout() {
  const ViewPtr& view = views_.latest();
  if (view == nullptr || view->layout == layout_) return;
  layout_ = view->layout;
  samples_.set_members(view->self, layout_->ring_records());
}

bool ClockCheck::compare(ClockComparison request) {
  follow_layout();
  const bool is_local =
      layout_ != nullptr && !layout_->dcs.empty() && (request.is_local || request.timeout);
  return (is_local ? local_witnesses_ : witnesses_).wait(std::move(request));
}

void ClockCheck::on_sample() {
  follow_layout();
  if (samples_.is_settling(world_.loop.now()))
    world_.loop.post(alive_.guard([this] { ask_members({}, true); }));
  const std::optional<Duration> off = clock_off();
  if (!off) return;
  const bool is_off = std::chrono::abs(*off) > world_.options.max_clock_offset();
  if (std::exchange(is_off_, is_off) == is_off) return;
  if (is_off) {
    world_.log.warn("membership.clock_off", {{"ahead_ms", to_millis(*off)}});
  } else {
    world_.log.info("membership.clock_agrees", {{"ahead_ms", to_millis(*off)}});
  }
}

ClusterTime ClockCheck::cluster_time() {
  follow_layout();
  ClusterTime time =
      samples_.cluster_time(world_.loop.now(), world_.loop.wall(),
                            world_.local.records.member_count(), world_.options.max_clock_offset());
  if (!time.is_global()) ask_members({}, time.source == ClusterTime::Source::Unconfirmed);
  time.stood_still = samples_.stood_still();
  time.last_jump = samples_.last_jump();
  time.answered_until = std::max(witnesses_.answered_until(), local_witnesses_.answered_until());
  return time;
}

std::optional<DcSkew> ClockCheck::dc_skew() const {
  return samples_.dc_skew(world_.loop.now(), world_.loop.wall(), world_.options.max_clock_offset());
}

bool ClockCheck::is_settling() {
  return samples_.is_settling(world_.loop.now()) && !cluster_time().is_fresh();
}

// A probe needs no connection, but a member gets only one in each probe timeout.
void ClockCheck::ask_members(Instant since, bool is_urgent) {
  const Instant now = world_.loop.now();
  if (views_.latest() == nullptr || now < (is_urgent ? next_calls_ : next_probes_)) return;
  next_probes_ = now + kClockProbePause;
  if (is_urgent) next_calls_ = now + kClockCallPause;
  std::array<std::size_t, ring::kMaxDcs> visited{};
  visit_peers(*views_.latest(), samples_, [&](const NodeRecord& peer) {
    if (++visited[peer.ring.dc] > PeerClocks::kSamplesMost) return views_.latest()->has_dcs();
    if (samples_.has_heard(peer.node, now, since)) return true;
    probe_(peer.node);
    if (is_urgent)
      world_.rpc.call(kClock, {peer.peer(), {}, PeerClocks::kRoundTripMost}, {},
                      [](const auto&) {});
    return true;
  });
}

}  // namespace parley::membership
