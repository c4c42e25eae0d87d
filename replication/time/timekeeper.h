// Timekeeper: the one owner of wall time in replication and repair. These are its rules.
//
// Trust. The cluster's time is the one on which most members' clocks agree, or, while too few
// answer, most clocks of the own data centre (membership/peer_clocks.h).
//
// Reading. A request at a majority level hides or sets an expiry only by a confirmed time, and
// waits a moment for one. A remembered time will do, since the replicas that answer would refute
// it. Lower levels take any time, so they stay available. A read hides what had expired when it
// asked the replicas, since a value may be extended or put again while their answers are under way.
//
// Touches below a majority. Such a touch is confirmed if the time is fresh, and a majority of the
// members or of the own data centre has answered its check for a standstill. Otherwise the node may
// be cut off or have a wrong clock. A touch that lengthens a life then yields to the changes that
// it has not read. One that shortens a life would destroy what others have written, so it waits for
// that majority, and is refused without it. A lengthened CRDT can still give its end to a
// generation that it overlaps (version/crdt_expiry.h).
//
// Writing. A plain write takes its stamp and expiry from the own clock, so a node that knows its
// clock to be wrong leaves such writes to another. Leaders and batches go by the cluster's time,
// and need it confirmed.
//
// Clocks that go back. A purge may erase what is dated up to its mark, so stamps and ids take a
// date after the mark. Expiries and leases go by the time itself, as readers do: by the date, a new
// value would have expired already.
//
// Standstills. A machine that was paused does not know that its clocks are late. Only answers that
// are younger than a request can show that. A write at a majority gets such answers from its
// replicas anyway, so it defers its check until then, and asks for clocks only if an answer has
// shown a jump. Leaders and retries, whose dates are final, ask first
// (membership/driver/clock_witnesses.h). Below a majority, a first attempt asks only if an option
// says so. A forwarded write may have lain in a buffer during a standstill, which therefore counts
// against its deadline.
//
// Destroying. A hidden value returns when the clocks are corrected, and a dropped one does not. So
// values are dropped only if a purge covers them, or by a time with which most clocks of the whole
// cluster agreed when they last answered. Only a leader is sure to hear a majority of the replicas,
// so all others also need that time to be fresh. The sweeper can wait, and needs fresh answers from
// most of the cluster that agree with the own clock.
//
// The trash. It is dated and emptied by a fresh time of the whole cluster. Without one it is not
// emptied, and takes the later of the own clock and the median, which keeps the data longer.
#pragma once

#include <functional>
#include <optional>

#include "base/lifetime.h"
#include "base/result.h"
#include "membership/peer_clocks.h"
#include "membership/view.h"
#include "replication/options.h"
#include "replication/time/times.h"
#include "runtime/loop.h"

namespace parley::replication {

struct ReplicaPlan;
struct WriteRequest;

// The own clocks at the time when a request went on without a check for a standstill.
struct DeferredCheck {
  Instant begun;
  WallTime wall;
  Duration stood_still{0};  // as in ClusterTime
};

// What a request waits for.
struct TimeNeed {
  // How it checks for a standstill.
  enum class Check : std::uint8_t {
    None,
    Optional,  // like Quick, within replication.clock_check_timeout; not at all if that is 0
    Quick,     // it waits for no member that has lately been slow or silent
    Full,
  };

  Instant deadline;
  Trust trust = Trust::Refuted;  // at least
  Check check = Check::None;
  bool needs_peer = false, is_local = false;  // as in ClockComparison
  bool is_forwarded = false;
  // Set if replicas have answered the request since then. That usually replaces the check.
  std::optional<DeferredCheck> deferred = {};
};

Trust trust_to_read(const ReplicaPlan& plan);
// Whether the write takes a stamp or an expiry from the clock. Other writes need not ask().
bool needs_time(const ReplicaPlan& plan, const WriteRequest& write);
// `is_retry`: another attempt of the write may be carried out too.
TimeNeed need_of_write(const ReplicaPlan& plan, const WriteRequest& write, bool is_forwarded,
                       bool is_retry = false);
// Whether the write must not be stored before its check, even where that could be deferred.
bool checks_first(const ReplicaPlan& plan, const WriteRequest& write, bool is_retry);
TimeNeed need_of_leader(const ReplicaPlan& plan, Instant deadline);
Error unconfirmed_clock();
Error unconfirmed_shortening();

inline constexpr Duration kClockPause = 20ms;
// Whether a request that has paused so often for lack of trust does so once more.
bool may_pause_for_clocks(int pauses, Duration time_left);

class Timekeeper {
 public:
  // What membership knows of the clocks, as in Gossiper.
  struct Clocks {
    std::function<membership::ClusterTime()> cluster_time;
    std::function<std::optional<Error>()> trouble;  // ClockSkew, if the own one is far off
    std::function<bool(membership::ClockComparison)> compare = [](const auto&) { return false; };
    std::function<void(Instant since)> refresh = [](Instant) {};
    std::function<std::optional<Duration>()> offset = [] { return std::nullopt; };
    std::function<std::optional<membership::DcSkew>()> dc_skew = [] { return std::nullopt; };
    std::function<membership::ViewPtr()> view = [] { return nullptr; };
    std::function<Duration()> max_offset = [] { return Duration::max(); };
  };
  using Answer = std::function<void(const Result<Time>&)>;

  Timekeeper(runtime::Loop& loop, const ReplicationOptions& options,
             const runtime::PurgeNumbers& purge, Clocks clocks)
      : loop_(loop), options_(options), purge_(purge), clocks_(std::move(clocks)) {}

  // Answers once, perhaps inside the call, unless `alive` ends first. It refuses if the check
  // fails. The time has less than the needed trust if that did not come soon, and it is just the
  // own clock if none is needed.
  void ask(const TimeNeed& need, const Lifetime& alive, const Answer& answer) const;

  // Lets a request go on until the replicas of its plan have answered. Then it has to ask() with
  // the result. nullopt: it asks first, since the clock is in doubt or those answers prove nothing.
  std::optional<DeferredCheck> defer_check(const ReplicaPlan& plan) const;
  // The same as ask() for a write that has been stored with the date of `need.deferred`. It fails
  // unless that date proves right, whatever the own clock shows by now.
  void check_date(TimeNeed need, const Lifetime& alive,
                  const std::function<void(const Status&)>& done) const;

  // Gives slow members time to confirm a touch, but leaves some for forwarding it. It does not wait
  // if too few are up.
  void await_majority(Instant deadline, const Lifetime& alive,
                      const std::function<void()>& done) const;

  // Clocks may jump while a request waits for replicas or the disk. So a later step takes its time
  // from these, which never wait.
  Time now() const;
  Time at(Instant earlier) const;  // by what is known of the clocks now
  Result<WriteTime> to_write(const ReplicaPlan& plan, const WriteRequest& write) const;
  TouchRule to_touch(const ReplicaPlan& plan, Instant check_begun) const;
  // Adds to a refusal for the members' clocks which data centres disagree, if some do.
  Error explain(Error refusal) const;

  // The time is replication.expiry_grace before the members confirmed it. nullopt: they have not.
  std::optional<DropTime> to_sweep() const;
  DropTime to_purge() const { return {{}, purge_.mark}; }
  WallTime to_date_trash() const;
  DropTime to_empty_trash(Duration trash_time) const;
  // Whether the members have confirmed the time since then. If not, they are asked.
  bool confirm_since(Instant since) const;

  // All members date their writes after the horizon before it is raised. So no purge covers what
  // was sent later than that, whatever the wall clocks say.
  void horizon_changed() { horizon_changed_at_ = loop_.now(); }
  bool has_purged_since(Instant sent) const { return sent <= horizon_changed_at_; }

  // The own clock, for ages and reports. A purge takes the earliest of all members'.
  WallTime unchecked() const { return loop_.wall(); }

 private:
  void await_trust(const TimeNeed& need, const Lifetime& alive, const Answer& answer,
                   int pauses) const;
  bool is_steady_since(Instant since, const membership::ClusterTime& time) const;
  Trust trust_of(const membership::ClusterTime& time) const;

  runtime::Loop& loop_;
  const ReplicationOptions& options_;
  const runtime::PurgeNumbers& purge_;
  Clocks clocks_;
  Instant horizon_changed_at_ = Instant::max();  // unknown at first
};

}  // namespace parley::replication
