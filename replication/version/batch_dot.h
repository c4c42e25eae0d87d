// The dots of batches. They are fixed before any owner is asked, so they cannot continue an owner's
// counter, and an actor for each batch would make contexts grow without end. So all batches share
// one actor, whose counter is a hybrid clock. Of two batches that write a key at once, the one with
// the greater counter so replaces the other, as if it had read it. Pure.
#pragma once

#include <algorithm>

#include "replication/version/version.h"

namespace parley::replication {

inline constexpr int kBatchCounterBits = 20;  // below the milliseconds

constexpr Actor batch_actor() {
  Actor actor;
  actor.storage.octets.fill(0xfe);
  return actor;
}

// A touch makes no version. So a batch adds its touch stamp to the context, as a dot of this actor,
// by which the leader of a serial key tells its first arrival from a replay.
constexpr Actor batch_touch_actor() {
  Actor actor;
  actor.storage.octets.fill(0xfd);
  return actor;
}

inline Dot next_batch_dot(const VersionVector& seen, WallTime now, std::uint64_t nonce) {
  const std::uint64_t clock = static_cast<std::uint64_t>(now.millis) << kBatchCounterBits;
  return {batch_actor(),
          std::max(clock, seen.counter(batch_actor())) + 1 + (nonce >> (64 - kBatchCounterBits))};
}

// Until a purge has passed this time, the key's record is needed for its counter.
inline WallTime last_batch_time(const VersionVector& seen) {
  return {static_cast<std::int64_t>(seen.counter(batch_actor()) >> kBatchCounterBits)};
}

}  // namespace parley::replication
