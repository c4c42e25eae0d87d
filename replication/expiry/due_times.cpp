#include "replication/expiry/due_times.h"

#include "replication/version/purgeable.h"
#include "replication/version/retry_log.h"
#include "replication/version/summary.h"

namespace parley::replication {

storage::DueTimes due_times(const VersionSet& set) {
  static_assert(kNeverPurged.millis == storage::DueTimes::kNever && kNoExpiry.millis == 0);
  const auto unless_zero = [](WallTime time) {
    return time.millis == 0 ? storage::DueTimes::kNever : std::max<std::int64_t>(time.millis, 1);
  };
  return {unless_zero(first_expiry(set)), purge_time(set).millis, unless_zero(oldest_attempt(set))};
}

storage::DueTimes due_times_of(storage::KeyspaceNumber /*keyspace*/, ByteView record) {
  if (has_only_plain_values(record)) return {};
  const auto set = VersionSet::decode(record);
  return set ? due_times(*set) : storage::DueTimes();
}

}  // namespace parley::replication
