#include "membership/peer_clocks.h"

#include <algorithm>
#include <cstdlib>
#include <numeric>
#include <set>
#include <utility>

#include "runtime/rpc/rpc_deadline.h"

namespace parley::membership {

namespace {

// A small centre in a large cluster can still outvote one wrong clock.
constexpr std::size_t kMinDcSeats = 3;
// Samples without a seat are kept too, since they can show a standstill.
constexpr std::size_t kMaxPlacedSamples = 2 * PeerClocks::kSamplesMost;

std::int64_t at_zero(WallTime wall, Instant at) {
  return wall.millis - to_millis(at.time_since_epoch());
}

}  // namespace

struct PeerClocks::Poll {
  Instant now;
  WallTime own;
  std::size_t seats = 0;
  Duration max_skew{0};
  bool is_local = false;

  std::size_t majority() const { return seats / 2 + 1; }
};

// The own clock counts as a fresh sample.
struct PeerClocks::Votes {
  std::size_t fresh_yes = 0, fresh_no = 0, all_yes = 0, all_no = 0;
  Duration age{0};
};

PeerClocks::Sample* PeerClocks::find(const NodeId& node) {
  const auto found = std::ranges::find(samples_, node, &Sample::node);
  return found == samples_.end() ? nullptr : &*found;
}

void PeerClocks::set_members(const NodeId& self, std::span<const ring::RingRecord> records) {
  places_.clear();
  seats_ = {};
  std::set<std::uint64_t> machines;
  for (const ring::RingRecord& record : records) {
    const Place place{record.machine_id(), record.dc};
    if (record.node == self) own_ = place;
    if (record.has_left()) continue;
    places_[record.node] = place;
    if (machines.insert(place.machine).second) ++seats_[place.dc];
  }
  shares_machines_ = machines.size() < places_.size();
  if (!places_.contains(self) || seats_[own_.dc] == places_.size()) places_.clear();
  for (std::size_t& count : seats_) {
    if (count > kMinDcSeats)
      count = std::clamp(count * (kSamplesMost + 1) / machines.size(), kMinDcSeats, count);
  }
  assign_seats();
}

std::size_t PeerClocks::seats(std::size_t members, bool is_local) const {
  if (places_.empty()) return std::min(members, kSamplesMost + 1);
  return is_local ? seats_[own_.dc] : std::reduce(seats_.begin(), seats_.end());
}

void PeerClocks::forget(const NodeId& node) {
  if (std::erase_if(samples_, [&node](const Sample& one) { return one.node == node; }) > 0)
    assign_seats();
}

bool PeerClocks::is_on_own_machine(const NodeId& node) const {
  const auto found = places_.find(node);
  return found != places_.end() && found->second.machine == own_.machine;
}

void PeerClocks::assign_seats() {
  for (const Sample& sample : std::exchange(samples_, {})) {
    if (!is_on_own_machine(sample.node)) add(sample);
  }
}

// A sample takes the seat of its machine, or else a free or the oldest one of its centre.
void PeerClocks::add(Sample sample) {
  const auto found = places_.find(sample.node);
  sample.has_seat = places_.empty() || found != places_.end();
  if (found != places_.end()) {
    sample.place = found->second;
    std::size_t taken = sample.place.dc == own_.dc ? 2 : 1;
    for (auto at = samples_.rbegin(); at != samples_.rend(); ++at) {
      if (at->has_seat && at->place.dc == sample.place.dc)
        at->has_seat = at->place.machine != sample.place.machine && ++taken <= seats_[at->place.dc];
    }
  }
  if (samples_.size() == (places_.empty() ? kSamplesMost : kMaxPlacedSamples))
    samples_.erase(std::ranges::min_element(samples_, {}, &Sample::has_seat));
  samples_.push_back(sample);
}

bool PeerClocks::counts(const Sample& sample, bool is_local) const {
  return sample.has_seat && (!is_local || sample.place.dc == own_.dc);
}

void PeerClocks::heard(const NodeId& node, WallTime theirs, Instant now, Duration round_trip) {
  using enum Sample::State;
  if (theirs == WallTime{} || is_on_own_machine(node)) return;
  const Instant asked = now - round_trip;
  const bool is_slow = round_trip > kRoundTripMost;
  Sample* const last = find(node);
  const auto fits = [&](const Sample& sample) {
    return sample.at_zero.millis >= at_zero(theirs, now + kMinJump) &&
           sample.at_zero.millis <= at_zero(theirs, asked - kMinJump);
  };
  const bool differs =
      last != nullptr ? !fits(*last) : !samples_.empty() && std::ranges::none_of(samples_, fits);
  if (differs) last_jump_ = now;
  if (last != nullptr ? asked < last->asked : is_slow) return;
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
    if (!differs) return;
    last->asked = asked;
    last->state = Refuted;
    return;
  }
  // Read half-way, give or take that half.
  Sample sample{node, {at_zero(theirs, now - round_trip / 2)}, asked};
  if (last != nullptr) {
    sample.monotonic = last->monotonic;
    samples_.erase(samples_.begin() + (last - samples_.data()));
  }
  add(sample);
}

void PeerClocks::heard(const runtime::ClockReading& reading, Instant now) {
  std::int32_t stood_still_ms = 0;  // at least
  const Sample* const last = find(reading.node);
  if (last != nullptr && last->monotonic && last->monotonic->generation == reading.generation) {
    const auto gain = static_cast<std::int32_t>(reading.monotonic_ms - travelling_ms(now) -
                                                last->monotonic->max_lead_ms);
    if (gain > to_millis(kMinJump)) stood_still_ms = gain;
  }
  if (stood_still_ms > 0) last_jump_ = now;
  stood_still_ += std::chrono::milliseconds(stood_still_ms);
  heard(reading.node, reading.wall, now, now - reading.asked);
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
  return median_off({now, own, seats(members)});
}

std::optional<Duration> PeerClocks::median_off(const Poll& poll) const {
  std::vector<std::int64_t> ahead_of{0};  // our own clock
  ahead_of.reserve(samples_.size() + 1);
  for (const Sample& sample : samples_) {
    if (counts(sample, poll.is_local))
      ahead_of.push_back(at_zero(poll.own, poll.now) - sample.at_zero.millis);
  }
  if (ahead_of.size() < std::max<std::size_t>(poll.majority(), 2)) return std::nullopt;
  std::sort(ahead_of.begin(), ahead_of.end());
  const std::int64_t low = ahead_of[(ahead_of.size() - 1) / 2];
  const std::int64_t high = ahead_of[ahead_of.size() / 2];
  return std::chrono::milliseconds(std::abs(low) <= std::abs(high) ? low : high);
}

PeerClocks::Votes PeerClocks::count_votes(const Poll& poll, WallTime time) const {
  const Instant now = poll.now;
  Votes votes;
  const auto count = [&](const Sample& sample) {
    const bool agrees =
        sample.state != Sample::State::Refuted &&
        std::abs(sample.at_zero.millis - at_zero(time, now)) <= to_millis(poll.max_skew);
    ++(agrees ? votes.all_yes : votes.all_no);
    if (!sample.is_fresh(now)) return;
    ++(agrees ? votes.fresh_yes : votes.fresh_no);
    if (agrees) votes.age = std::max(votes.age, now - sample.asked);
  };
  count({{}, {at_zero(poll.own, now)}, now});
  for (auto at = samples_.rbegin(); at != samples_.rend() && votes.fresh_yes < poll.majority();
       ++at) {
    if (counts(*at, poll.is_local)) count(*at);
  }
  return votes;
}

ClusterTime PeerClocks::cluster_time(Instant now, WallTime own, std::size_t members,
                                     Duration max_skew) const {
  const Poll all{now, own, seats(members), max_skew};
  const ClusterTime global = agreed_time(all);
  if (global.is_fresh()) return global;
  const Poll centre{now, own, seats(members, true), max_skew, true};
  if (centre.seats == all.seats || centre.seats < 2) return global;
  ClusterTime local = agreed_time(centre);
  local.is_local = true;
  if (local.source == ClusterTime::Source::Unconfirmed) return global;
  const Votes votes = count_votes(all, local.now);
  local.is_only_local = votes.all_yes < all.majority();
  return 2 * votes.all_no < all.seats ? local : global;
}

ClusterTime PeerClocks::agreed_time(const Poll& poll) const {
  using enum ClusterTime::Source;
  const WallTime own = poll.own;
  const std::size_t majority = poll.majority();
  const Votes for_own = count_votes(poll, own);
  if (for_own.fresh_yes >= majority) return {own, OwnClock, for_own.age};
  const WallTime median{own.millis - to_millis(median_off(poll).value_or(Duration{0}))};
  const Votes for_median = count_votes(poll, median);
  if (for_median.fresh_yes >= majority) return {median, OtherClocks, for_median.age};
  if (for_own.all_yes >= majority && for_own.fresh_yes > for_own.fresh_no && !is_settling(poll.now))
    return {own, Remembered};
  return {std::min(own, median), Unconfirmed};
}

std::optional<DcSkew> PeerClocks::dc_skew(Instant now, WallTime own, Duration max_skew) const {
  if (places_.empty()) return std::nullopt;
  std::map<ring::DcId, std::vector<std::int64_t>> by_dc;
  by_dc[own_.dc].push_back(at_zero(own, now));
  for (const Sample& sample : samples_) {
    if (sample.has_seat && sample.state != Sample::State::Refuted)
      by_dc[sample.place.dc].push_back(sample.at_zero.millis);
  }
  for (auto& [dc, clocks] : by_dc) std::ranges::sort(clocks);
  DcSkew widest;
  for (const auto& [ahead, fast] : by_dc) {
    for (const auto& [behind, slow] : by_dc) {
      const Duration offset = (fast[(fast.size() - 1) / 2] - slow[slow.size() / 2]) * 1ms;
      if (offset > widest.offset) widest = {ahead, behind, offset};
    }
  }
  return widest.offset > max_skew ? std::optional(widest) : std::nullopt;
}

bool PeerClocks::has_heard(const NodeId& node, Instant now, Instant since) const {
  const auto found = std::ranges::find(samples_, node, &Sample::node);
  return found != samples_.end() && found->is_fresh(now) && found->asked >= since;
}

}  // namespace parley::membership
