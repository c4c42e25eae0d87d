// Which time a request may use for expiry. Pure.
//
// A request at a majority level relies only on a time that most members' clocks confirm, and waits
// a moment for it after a start. Lower levels fall back on the own clock, so they stay available.
// A node that knows its clock to be wrong reads by the time of the others, and forwards writes.
// A remembered time will do at a majority level, since the replicas that answer would refute it.
#pragma once

#include <optional>

#include "membership/peer_clocks.h"
#include "replication/replica_plan.h"
#include "replication/requests.h"

namespace parley::replication {

inline bool is_usable(const membership::ClusterTime& time, const ReplicaPlan& plan) {
  return time.source != membership::ClusterTime::Source::Unconfirmed || !plan.is_majority();
}

// A touch by a wrong clock would destroy what others have written, at any level.
inline bool is_usable(const membership::ClusterTime& time, const ReplicaPlan& plan,
                      const WriteRequest& request) {
  if (request.touch == Touch::No || request.expiry.is_never()) return is_usable(time, plan);
  return time.is_fresh() || (plan.is_majority() && is_usable(time, plan));
}

// Whether the write has to pass a ClockGate.
inline bool needs_clock_gate(const ReplicaPlan& plan, const WriteRequest& request) {
  return request.uses_expiry() || plan.conflict_rule == membership::ConflictRule::LastWriterWins;
}

// Whether it waits there only for replication.clock_check_timeout.
inline bool has_quick_clock_check(const ReplicaPlan& plan, const WriteRequest& request) {
  if (request.touch != Touch::No && !request.expiry.is_never()) return false;
  return !plan.is_majority() || plan.level.kind == Level::Kind::One ||
         plan.level.kind == Level::Kind::Any;
}

inline Error unconfirmed_clock() {
  return {ErrorCode::ClockSkew,
          "expiry needs the clocks of most members to agree, and this node has not "
          "heard enough that do: check that they are up and on time; puts and gets at the level "
          "one go on"};
}

// Why this node may not set an expiry time.
inline std::optional<Error> expiry_trouble(const membership::ClusterTime& time,
                                           const ReplicaPlan& plan, const WriteRequest& request) {
  if (!is_usable(time, plan, request)) return unconfirmed_clock();
  if (time.source != membership::ClusterTime::Source::OtherClocks) return std::nullopt;
  return Error{ErrorCode::ClockSkew,
               "this node's clock differs from those of most members, so it sets no expiry: "
               "correct the clock"};
}

// The pauses of one request that has no usable time.
class ClockWait {
 public:
  static constexpr Duration kPause = 20ms;
  bool pauses_again(Instant now, Instant deadline) {
    return now + 2 * kPause < deadline && pauses_++ < kMaxPauses;
  }

 private:
  // Longer than a probe's timeout, since a member is asked for its clock only once in that time.
  static constexpr int kMaxPauses = 40;
  int pauses_ = 0;
};

}  // namespace parley::replication
