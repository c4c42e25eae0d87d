// ClockGate: holds a request once, before it takes an expiry time, a lease or a stamp from the
// clock, until other members have shown that this machine has not stood still
// (membership/driver/clock_witnesses.h).
#pragma once

#include <utility>

#include "base/lifetime.h"
#include "replication/world.h"

namespace parley::replication {

class ClockGate {
 public:
  // False: the request may go on now. Otherwise one of the callbacks comes in a later turn.
  // `replicas`: how many the request needs.
  template <typename GoOn, typename Refuse>
  bool holds(const ReplicationWorld& world, std::size_t replicas, Instant deadline,
             const Lifetime& alive, GoOn go_on, Refuse refuse) {
    if (std::exchange(was_entered_, true) || !world.compare_clocks) return false;
    return world.compare_clocks(
        {replicas > 1, deadline, alive.guard([go_on, refuse](bool is_compared) {
           if (is_compared) return go_on();
           refuse(Error{ErrorCode::Unavailable,
                        "too few replicas answered in time to confirm this node's clock: try "
                        "again, or at another node"});
         })});
  }

 private:
  bool was_entered_ = false;
};

}  // namespace parley::replication
