// A digest of the confirmed attempts in a set's retry log, or 0 if there are none. An origin sees
// by it whether a replica knows of retries that it has missed.
#pragma once

#include "base/hash.h"
#include "replication/version/retry_log.h"

namespace parley::replication {

inline std::uint32_t confirmed_digest(const VersionSet& set) {
  const RetryLog* log = set.context().retries();
  if (log == nullptr) return 0;
  std::uint64_t digest = 0;
  for (const LoggedAttempt& one : log->attempts) {
    if (one.is_confirmed) digest = hash64(one.id.op.view(), digest ^ one.stamp) | 1U;
  }
  return static_cast<std::uint32_t>(digest);
}

}  // namespace parley::replication
