#include "replication/latency/silent_owners.h"

#include <algorithm>

namespace parley::replication {

void SilentOwners::asked(const PlannedOwner& owner, Instant now) {
  if (records_.size() >= kMaxOwners && !records_.contains(owner.node)) records_.clear();
  Record& record = records_[owner.node];
  std::optional<Instant>& since = record.unanswered_since;
  if (!since || (now - record.asked > kRemembered && !owner.suspect)) since = now;
  const Instant given_up = *since + base_wait() + record.usual;
  if (now - std::max(record.asked, given_up) >= kRetryPause) record.retried = now;
  record.asked = now;
}

void SilentOwners::answered(const NodeId& owner, Duration took) {
  const auto found = records_.find(owner);
  // No read would wait for an owner that always takes so long.
  if (found == records_.end() || took > options_.replica_patience()) return;
  found->second.unanswered_since.reset();
  found->second.usual = std::min(took, base_wait());
}

SilentOwners::Wait SilentOwners::wait(const ReplicaPlan& plan, Instant asked, Instant deadline,
                                      Instant now) const {
  Wait out;
  for (const std::size_t owner : plan.asking_order()) {
    const auto found = records_.find(plan.owners[owner].node);
    const Record record = found == records_.end() ? Record{} : found->second;
    const Instant since = std::min(asked, record.unanswered_since.value_or(asked));
    const Instant retry_end = std::min(asked, record.retried) + options_.read_hedge();
    const Instant end = std::min(std::max(since + base_wait(), retry_end) + record.usual,
                                 asked + (deadline - asked) / 4);
    if (end <= now) continue;
    out.owners |= Quorum::bit(owner);
    out.until = std::min(out.until, end);
  }
  return out;
}

}  // namespace parley::replication
