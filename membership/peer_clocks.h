// PeerClocks: how far this node's wall clock is off the members', as a decider. It believes only
// answers that came soon after their question: the clock in them was read in between, however long
// this process or the other one stood still before or after.
//
// Only fresh samples confirm a time. A sample stops being fresh with age, and when any member's
// clock is found to have jumped: this node may have stood still, or others may have been set too.
//
// A machine has one clock, however many nodes it runs. While too few members answer, a majority of
// the own data centre confirms a time, unless half of all clocks have spoken against it.
#pragma once

#include <array>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/units.h"
#include "ring/ring.h"
#include "runtime/rpc/rpc.h"

namespace parley::membership {

// The time on which the clocks of a majority of the members agree.
struct ClusterTime {
  enum class Source : std::uint8_t {
    OwnClock,     // which is one of that majority
    OtherClocks,  // the own one is wrong
    // The own clock. Most members agreed with it when they last answered, and so do most of the few
    // that still answer.
    Remembered,
    Unconfirmed,  // the earlier of the own clock and the median of the last samples
  };
  WallTime now;
  Source source = Source::OwnClock;
  Duration age{0};  // of a fresh time: all of its majority were asked this long ago or later
  Duration stood_still{0};     // this machine in this boot, as far as the members have shown
  bool is_local = false;       // that majority is only one of the own data centre
  bool is_only_local = false;  // and no majority of all has agreed earlier
  // When an answer last showed a jump of some clock, or a standstill of this machine.
  Instant last_jump = Instant::min();
  // The comparisons that had begun by then have been answered by a majority of the members, or of
  // the own data centre.
  Instant answered_until = Instant::max();

  bool is_fresh() const { return source == Source::OwnClock || source == Source::OtherClocks; }
  bool is_global() const { return is_fresh() && !is_local; }
};

// Most clocks of one data centre are at least `offset` ahead of most clocks of another.
struct DcSkew {
  ring::DcId ahead = ring::kFirstDc, behind = ring::kFirstDc;
  Duration offset{0};
  bool operator==(const DcSkew&) const = default;
};

// A request's wait for samples that are younger than itself (driver/clock_witnesses.h).
struct ClockComparison {
  bool needs_peer = true;  // false: it goes on if nobody answers soon
  Instant deadline{};
  std::function<void(bool is_compared)> done;  // once, by the deadline
  // Set if it would rather be quick: it waits this long at most, and not for members that have
  // lately taken longer.
  std::optional<Duration> timeout = {};
  bool is_local = false;        // it waits for no other data centre, which a timeout implies
  bool needs_majority = false;  // it fails without the answers of a majority
};

class PeerClocks {
 public:
  static constexpr Duration kRoundTripMost = 500ms;
  // Of the members heard last, one sample each: a median of so many is as good as that of all.
  static constexpr std::size_t kSamplesMost = 64;
  static constexpr Duration kMaxAge = 10s;
  // A smaller difference between two samples of one clock may be an error of measurement.
  static constexpr Duration kMinJump = 1s;

  // Takes the centres and machines of a layout. If there are several centres, or nodes that share a
  // machine, these records overrule the number of `members` that the queries are given.
  void set_members(const NodeId& self, std::span<const ring::RingRecord> records);
  // The number of clocks, the own one included, of which a majority is needed.
  std::size_t seats(std::size_t members, bool is_local = false) const;
  bool shares_machines() const { return shares_machines_; }

  // A current member's answer to a question that was asked `round_trip` before `now`: its wall
  // clock showed `theirs` (0: not told) at some moment between.
  void heard(const NodeId& node, WallTime theirs, Instant now, Duration round_trip);
  // The same with its monotonic clock, which nobody sets. If that has run ahead of ours, ours has
  // stood still, and the earlier samples are corrected by that time.
  void heard(const runtime::ClockReading& reading, Instant now);

  // It is no member any more.
  void forget(const NodeId& node);

  // How far `own` is ahead of the median of the clocks that were heard, our own among them. Of an
  // even number the one of the two middle ones that is nearer to `own`: where half of the clocks
  // say so, ours is right. What a member said last counts until it says something else: a clock
  // that was found wrong is not right again because the others have fallen silent. nullopt: these
  // are no majority of so many `members`, ours among them, or there is no other one.
  std::optional<Duration> off(Instant now, WallTime own, std::size_t members) const;
  // Stricter than off(): more than half of all `members` must agree, within `max_skew`.
  ClusterTime cluster_time(Instant now, WallTime own, std::size_t members, Duration max_skew) const;
  // The two centres that were furthest apart when last heard, if by more than `max_skew`.
  std::optional<DcSkew> dc_skew(Instant now, WallTime own, Duration max_skew) const;
  // Whether it has a fresh sample that was asked for at `since` or later.
  bool has_heard(const NodeId& node, Instant now, Instant since) const;
  // A clock has just jumped, and the members have had no time to answer again.
  bool is_settling(Instant now) const { return jumped_at_ && now - *jumped_at_ < kRoundTripMost; }
  Duration stood_still() const { return stood_still_; }
  // As in ClusterTime. It also counts answers that are too old or too slow to become samples.
  Instant last_jump() const { return last_jump_; }
  std::size_t heard_count() const { return samples_.size(); }

 private:
  struct Monotonic {
    Generation generation = 0;
    std::uint32_t max_lead_ms = 0;  // over ours; wraps
    WallTime at_zero;               // of the sample at that time
  };
  struct Place {
    std::uint64_t machine = 0;
    ring::DcId dc = ring::kFirstDc;
  };
  struct Sample {
    enum class State : std::uint8_t {
      Sound,
      Doubted,  // it is from before a jump of another clock
      Refuted,  // by an answer that was too slow to take its place
    };
    NodeId node;
    // What its wall clock showed when our monotonic one was at 0. So what is known of the others
    // stays true when our own wall clock jumps, and off() sees the jump at once.
    WallTime at_zero;
    Instant asked{};
    State state = State::Sound;
    std::optional<Monotonic> monotonic = {};
    Place place = {};
    bool has_seat = true;

    bool is_fresh(Instant now) const { return state != State::Doubted && now - asked <= kMaxAge; }
  };
  struct Poll;
  struct Votes;
  Sample* find(const NodeId& node);
  bool is_on_own_machine(const NodeId& node) const;
  void add(Sample sample);
  void assign_seats();
  bool counts(const Sample& sample, bool is_local) const;
  std::optional<Duration> median_off(const Poll& poll) const;
  Votes count_votes(const Poll& poll, WallTime time) const;
  ClusterTime agreed_time(const Poll& poll) const;

  std::map<NodeId, Place> places_;  // empty without centres and shared machines
  Place own_;
  // Each centre has a seat for each machine, or in a large cluster its share of the samples.
  std::array<std::size_t, ring::kMaxDcs> seats_{};
  bool shares_machines_ = false;
  std::optional<Instant> jumped_at_;  // of a jump that has put the samples in doubt
  Instant last_jump_ = Instant::min();
  Duration stood_still_{0};
  std::vector<Sample> samples_;  // the one heard last is the last
};

}  // namespace parley::membership
