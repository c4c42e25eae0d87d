// ClockGate: holds a request once, before it takes an expiry time, a lease or a stamp from the
// clock, until other members have shown that this machine has not stood still
// (membership/driver/clock_witnesses.h). If it has, a forwarded write may have lain in a buffer for
// all that time, which therefore counts against its deadline.
#pragma once

#include <utility>

#include "base/lifetime.h"
#include "replication/expiry/clock_rule.h"
#include "replication/world.h"

namespace parley::replication {

class ClockGate {
 public:
  struct Terms {
    std::size_t replicas = 1;  // that the request needs
    Instant deadline;
    bool is_quick = false, is_forwarded = false;
    bool is_local = false;  // as in ClockComparison
  };
  static Terms terms_of(const ReplicaPlan& plan, const WriteRequest& write, bool is_forwarded) {
    return {plan.required, write.deadline, has_quick_clock_check(plan, write), is_forwarded,
            plan.dcs && !plan.crosses_wan()};
  }

  // False: the request may go on now. Otherwise one of the callbacks comes in a later turn.
  template <typename GoOn, typename Refuse>
  bool holds(const ReplicationWorld& world, const Terms& terms, const Lifetime& alive, GoOn go_on,
             Refuse refuse) {
    if (std::exchange(was_entered_, true) || !world.compare_clocks) return false;
    std::optional<Duration> timeout;
    if (terms.is_quick) timeout = world.options.clock_check_timeout();
    if (timeout == Duration{0}) return false;
    const Duration before = terms.is_forwarded ? world.cluster_time().stood_still : Duration{0};
    auto done = [&world, terms, before, go_on, refuse](bool is_compared) {
      if (!is_compared) {
        return refuse(Error{ErrorCode::Unavailable,
                            "too few replicas answered in time to confirm this node's clock: try "
                            "again, or at another node"});
      }
      const Duration lost =
          terms.is_forwarded ? world.cluster_time().stood_still - before : Duration{0};
      if (lost == Duration{0} || world.loop.now() + lost < terms.deadline) return go_on();
      refuse(Error{ErrorCode::ClockSkew,
                   "a replica's machine has just been paused for longer than the request's "
                   "timeout: try again"});
    };
    return world.compare_clocks({terms.replicas > 1, terms.deadline, alive.guard(std::move(done)),
                                 timeout, terms.is_local});
  }
  bool was_entered() const { return was_entered_; }

 private:
  bool was_entered_ = false;
};

}  // namespace parley::replication
