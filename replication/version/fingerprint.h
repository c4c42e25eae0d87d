// Fingerprints tell the states of keys apart for the change feed. They cover what readers can see,
// and leave out what a read may change: ballots, and the context of a set that has siblings. Pure.
#pragma once

#include "base/hash.h"
#include "replication/version/version.h"

namespace parley::replication {

// 0: nothing was ever written, or it was purged.
inline std::uint64_t state_fingerprint(ByteView key, const VersionSet& set) {
  if (set.context().empty()) return 0;
  std::uint64_t hash = hash64(key);
  if (set.siblings().empty()) hash = hash64(encode_context(set.context()), hash);
  for (const Sibling& one : set.siblings()) {
    hash = hash64(one.dot.actor.storage.view(), hash + one.dot.actor.epoch);
    hash = hash64(one.op.view(), hash + one.dot.counter);
    hash = hash64(one.items, hash + (one.tombstone ? 1 : 0));
  }
  return hash | 1U;
}

inline std::uint64_t record_fingerprint(ByteView key, ByteView record) {
  const auto set = VersionSet::decode(record);
  return set ? state_fingerprint(key, *set) : hash64(record) | 1U;
}

}  // namespace parley::replication
