// A retry under `lww` may be acknowledged with the stamp of another attempt, which was misdated and
// whose reply was lost. So its reply tells the age that this stamp stands for, and the sender
// judges it like any other (base/send_time.h). Pure.
#pragma once

#include <algorithm>
#include <cstdint>

#include "replication/version/retry_log.h"

namespace parley::replication {

// WriteReply::age_ms of the retry that `set` has logged as `dot`. 0 where siblings are kept.
inline std::uint32_t stamp_age_ms(const VersionSet& set, const Dot& dot, Duration retry_age,
                                  WallTime now) {
  const RetryLog* log = set.context().retries();
  if (log == nullptr || set.serial() != nullptr) return 0;
  const auto own = std::ranges::find(log->attempts, dot, &LoggedAttempt::dot);
  if (own == log->attempts.end()) return 0;
  if (own->stamp != 0 && std::ranges::none_of(log->of(own->id), &LoggedAttempt::is_confirmed))
    return UINT32_MAX;  // its origin has found the stamp too early
  std::int64_t age = 0;
  for (const LoggedAttempt& one : log->of(own->id)) {
    if (one.is_confirmed && one.stamp != 0)
      age = std::max(age, now.millis - wall_of(one.stamp).millis - to_millis(retry_age));
  }
  return static_cast<std::uint32_t>(std::min<std::int64_t>(age, UINT32_MAX));
}

}  // namespace parley::replication
