// The reasons for which a read that has met its level asks the replicas once more. Pure.
#pragma once

#include <algorithm>

#include "replication/read/read_merge.h"
#include "replication/version/expiry.h"
#include "replication/version/retry_log.h"

namespace parley::replication {

// A replica that was repaired with a retry may know that the sibling beside it has replaced another
// attempt (version/recent_writes.h).
inline bool has_repaired_retry(const ReadMerge& merge) {
  const VersionSet& set = merge.merged();
  return set.siblings().size() > 1 && merge.repaired_count() > 0 && has_retried_sibling(set);
}

// A write judges expiry by its own time. If a value has expired since the replicas were asked, the
// write would miss an extension that came after their answers.
inline bool has_expired_since(const VersionSet& set, WallTime asked, WallTime now) {
  return std::ranges::any_of(set.siblings(), [&](const Sibling& one) {
    return is_live(one, asked) && !is_live(one, now);
  });
}

}  // namespace parley::replication
