// The rules that reads and listings share when they ask all live owners (ReadScope::AllLive).
#pragma once

#include <algorithm>
#include <map>

#include "membership/placement.h"
#include "replication/coordination.h"

namespace parley::replication {

// A question may outlast its request. If it ended with an impatient one, the answer would be lost,
// and a healthy owner would pass for silent.
inline Instant question_deadline(const ReplicationWorld& world, Instant request_deadline) {
  return std::max(request_deadline, world.loop.now() + world.options.replica_timeout());
}

// An owner that refuses may be the only one that has the last write. True: its question stays open,
// and is repeated after kWrongRingPause, so the wait for that owner bounds the repeats. Rings soon
// agree again, but more questions would add to an overload, so that earns a single repeat.
template <typename T>
bool asks_again(std::map<std::size_t, ErrorCode>& failures, std::size_t owner,
                const Result<T>& answer) {
  const bool has_refused = failures.erase(owner) > 0;
  if (answer) return false;
  const ErrorCode code = failures[owner] = answer.error().code;
  return code == ErrorCode::WrongRing || (code == ErrorCode::Overloaded && !has_refused);
}

// False: the owners may have changed, so the request has to plan again.
inline bool is_current(const ReplicaPlan& plan, const membership::ViewPtr& view) {
  return view != nullptr && placement_tag(*view) == plan.ring_digest;
}

}  // namespace parley::replication
