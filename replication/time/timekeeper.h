// Timekeeper: the one owner of wall time in replication and repair. These are its rules.
//
// Trust. The cluster's time is the one on which most members' clocks agree, or, while too few
// answer, most clocks of the own data centre (membership/peer_clocks.h).
//
// Reading. A request at a majority level hides or sets an expiry only by a confirmed time, and
// waits a moment for one. A remembered time will do, since the replicas that answer would refute
// it. Lower levels take any time, so they stay available. But a touch by a wrong clock would
// destroy what others have written, so at those levels it needs a fresh time.
//
// Writing. A plain write takes its stamp and expiry from the own clock, so a node that knows its
// clock to be wrong leaves such writes to another. Leaders and batches go by the cluster's time,
// and need it confirmed.
//
// Clocks that go back. A purge may erase what is dated up to its mark, so stamps and ids take a
// date after the mark. Expiries and leases go by the time itself, as readers do: by the date, a new
// value would have expired already.
//
// Standstills. A machine that was paused does not know that its clocks are late. So a request that
// takes a stamp, an expiry or a lease first waits for answers that are younger than itself
// (membership/driver/clock_witnesses.h). If these show a standstill, a forwarded write may have
// lain in a buffer for all that time, which therefore counts against its deadline.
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

// What a request waits for.
struct TimeNeed {
  // A quick check for a standstill takes at most replication.clock_check_timeout.
  enum class Check : std::uint8_t { None, Quick, Full };

  Instant deadline;
  Trust trust = Trust::Refuted;  // at least
  Check check = Check::None;
  bool needs_peer = false, is_local = false;  // as in ClockComparison
  bool is_forwarded = false;
};

Trust trust_to_read(const ReplicaPlan& plan);
// Whether the write takes a stamp or an expiry from the clock. Other writes need not ask().
bool needs_time(const ReplicaPlan& plan, const WriteRequest& write);
TimeNeed need_of_write(const ReplicaPlan& plan, const WriteRequest& write, bool is_forwarded);
TimeNeed need_of_leader(const ReplicaPlan& plan, Instant deadline);
Error unconfirmed_clock();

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
  };
  using Answer = std::function<void(const Result<Time>&)>;

  Timekeeper(runtime::Loop& loop, const ReplicationOptions& options,
             const runtime::PurgeNumbers& purge, Clocks clocks)
      : loop_(loop), options_(options), purge_(purge), clocks_(std::move(clocks)) {}

  // Answers once, perhaps inside the call, unless `alive` ends first. It refuses if the check
  // fails. The time has less than the needed trust if that did not come soon, and it is just the
  // own clock if none is needed.
  void ask(const TimeNeed& need, const Lifetime& alive, const Answer& answer) const;

  // Clocks may jump while a request waits for replicas or the disk. So a later step takes its time
  // from these, which never wait.
  Time now() const;
  Result<WriteTime> to_write(const ReplicaPlan& plan, const WriteRequest& write) const;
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
  Trust trust_of(const membership::ClusterTime& time) const;

  runtime::Loop& loop_;
  const ReplicationOptions& options_;
  const runtime::PurgeNumbers& purge_;
  Clocks clocks_;
  Instant horizon_changed_at_ = Instant::max();  // unknown at first
};

}  // namespace parley::replication
