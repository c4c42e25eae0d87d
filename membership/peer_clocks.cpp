#include "membership/peer_clocks.h"

#include <algorithm>
#include <cstdlib>

#include "runtime/rpc/rpc_deadline.h"

namespace parley::membership {

namespace {

std::int64_t at_zero(WallTime wall, Instant at) {
  return wall.millis - to_millis(at.time_since_epoch());
}

}  // namespace

// The own clock counts as a fresh sample.
struct PeerClocks::Votes {
  std::size_t fresh_yes = 0, fresh_no = 0, all_yes = 0;
  Duration age{0};
};

PeerClocks::Sample* PeerClocks::find(const NodeId& node) {
  const auto found = std::ranges::find(samples_, node, &Sample::node);
  return found == samples_.end() ? nullptr : &*found;
}

void PeerClocks::heard(const NodeId& node, WallTime theirs, Instant now, Duration round_trip) {
  using enum Sample::State;
  const Instant asked = now - round_trip;
  const bool is_slow = round_trip > kRoundTripMost;
  Sample* const last = find(node);
  if (theirs == WallTime{} || (last != nullptr ? asked < last->asked : is_slow)) return;
  const auto fits = [&](const Sample& sample) {
    return sample.at_zero.millis >= at_zero(theirs, now + kMinJump) &&
           sample.at_zero.millis <= at_zero(theirs, asked - kMinJump);
  };
  const bool differs =
      last != nullptr ? !fits(*last) : !samples_.empty() && std::ranges::none_of(samples_, fits);
  // An answer to a question from before a jump may have lain in a buffer during a standstill.
  // It is believed if it shows the time after that jump.
  const auto vouches = [&](const Sample& one) { return one.state == Sound && fits(one); };
  if (jumped_at_ > asked && std::ranges::none_of(samples_, vouches)) return;
  if (differs && (last == nullptr || last->state != Refuted)) {
    jumped_at_ = now;
    for (Sample& sample : samples_) {
      if (sample.state == Sound && sample.asked < now && !fits(sample)) sample.state = Doubted;
    }
  }
  if (last != nullptr && is_slow) {
    if (differs) *last = {node, last->at_zero, asked, Refuted, last->monotonic};
    return;
  }
  // Read half-way, give or take that half.
  Sample sample{node, {at_zero(theirs, now - round_trip / 2)}, asked};
  if (last != nullptr) sample.monotonic = last->monotonic;
  forget(node);
  if (samples_.size() == kSamplesMost) samples_.erase(samples_.begin());
  samples_.push_back(sample);
}

void PeerClocks::heard(const runtime::ClockReading& reading, Instant now) {
  WallTime wall = reading.wall;
  std::int32_t stood_still_ms = 0;  // at least
  const Sample* const last = find(reading.node);
  if (last != nullptr && last->monotonic && last->monotonic->generation == reading.generation) {
    const auto gain = static_cast<std::int32_t>(reading.monotonic_ms - travelling_ms(now) -
                                                last->monotonic->max_lead_ms);
    if (gain > to_millis(kMinJump)) stood_still_ms = gain;
    // Releases before 0.4.0 tell their wall clock only in datagrams.
    if (stood_still_ms > 0 && wall == WallTime{})
      wall = {last->monotonic->at_zero.millis + to_millis(now.time_since_epoch()) + gain};
  }
  stood_still_ += std::chrono::milliseconds(stood_still_ms);
  heard(reading.node, wall, now, now - reading.asked);
  for (Sample& sample : samples_) {
    if (sample.state != Sample::State::Sound) sample.at_zero.millis += stood_still_ms;
    if (sample.node == reading.node && sample.state == Sample::State::Sound &&
        now - reading.asked <= kRoundTripMost) {
      sample.monotonic = {reading.generation, reading.monotonic_ms - travelling_ms(reading.asked),
                          sample.at_zero};
    } else if (sample.monotonic) {
      sample.monotonic->max_lead_ms += static_cast<std::uint32_t>(stood_still_ms);
      sample.monotonic->at_zero.millis += stood_still_ms;
    }
  }
}

std::optional<Duration> PeerClocks::off(Instant now, WallTime own, std::size_t members) const {
  const std::size_t known = std::min(members, kSamplesMost + 1);
  if (samples_.empty() || samples_.size() + 1 < known / 2 + 1) return std::nullopt;
  std::vector<std::int64_t> ahead_of{0};  // our own clock
  ahead_of.reserve(samples_.size() + 1);
  for (const Sample& sample : samples_) {
    ahead_of.push_back(at_zero(own, now) - sample.at_zero.millis);
  }
  std::sort(ahead_of.begin(), ahead_of.end());
  const std::int64_t low = ahead_of[(ahead_of.size() - 1) / 2];
  const std::int64_t high = ahead_of[ahead_of.size() / 2];
  return std::chrono::milliseconds(std::abs(low) <= std::abs(high) ? low : high);
}

PeerClocks::Votes PeerClocks::count_votes(Instant now, WallTime own, WallTime time,
                                          std::size_t majority, Duration max_skew) const {
  Votes votes;
  const auto count = [&](const Sample& sample) {
    const bool agrees = sample.state != Sample::State::Refuted &&
                        std::abs(sample.at_zero.millis - at_zero(time, now)) <= to_millis(max_skew);
    if (agrees) ++votes.all_yes;
    if (!sample.is_fresh(now)) return;
    ++(agrees ? votes.fresh_yes : votes.fresh_no);
    if (agrees) votes.age = std::max(votes.age, now - sample.asked);
  };
  count({{}, {at_zero(own, now)}, now});
  for (auto at = samples_.rbegin(); at != samples_.rend() && votes.fresh_yes < majority; ++at)
    count(*at);
  return votes;
}

ClusterTime PeerClocks::cluster_time(Instant now, WallTime own, std::size_t members,
                                     Duration max_skew) const {
  using enum ClusterTime::Source;
  const std::size_t majority = std::min(members, kSamplesMost + 1) / 2 + 1;
  const Votes for_own = count_votes(now, own, own, majority, max_skew);
  if (for_own.fresh_yes >= majority) return {own, OwnClock, for_own.age};
  const WallTime median{own.millis - to_millis(off(now, own, members).value_or(Duration{0}))};
  const Votes for_median = count_votes(now, own, median, majority, max_skew);
  if (for_median.fresh_yes >= majority) return {median, OtherClocks, for_median.age};
  if (for_own.all_yes >= majority && for_own.fresh_yes > for_own.fresh_no && !is_settling(now))
    return {own, Remembered};
  return {std::min(own, median), Unconfirmed};
}

bool PeerClocks::has_heard(const NodeId& node, Instant now, Instant since) const {
  const auto found = std::ranges::find(samples_, node, &Sample::node);
  return found != samples_.end() && found->is_fresh(now) && found->asked >= since;
}

}  // namespace parley::membership
