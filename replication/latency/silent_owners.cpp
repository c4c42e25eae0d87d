#include "replication/latency/silent_owners.h"

#include <algorithm>

namespace parley::replication {

void SilentOwners::asked(const PlannedOwner& owner, Instant now) {
  if (records_.size() >= kMaxOwners && !records_.contains(owner.node)) records_.clear();
  Record& record = records_[owner.node];
  std::optional<Instant>& since = record.unanswered_since;
  if (!since || (now - record.asked > kRemembered && !owner.suspect)) since = now;
  const Instant busy_until = std::max(
      {record.asked, *since + whole_wait(record, now), record.retried + short_wait(record)});
  if (now - busy_until >= kRetryPause) record.retried = now;
  record.asked = now;
}

void SilentOwners::note_end(const NodeId& owner, bool is_answer, Instant asked, Instant now) {
  const auto found = records_.find(owner);
  if (found == records_.end()) return;
  Record& record = found->second;
  // No read would have waited so long, so such an answer ends no silence.
  if (now - asked >= options_.replica_timeout()) {
    if (record.answered > asked) record.lags_until = now + kRemembered;
  } else if (is_answer) {
    record.unanswered_since.reset();
    record.answered = std::max(record.answered, asked);
    record.usual = now - asked;
  } else if (record.unanswered_since == asked) {
    // Its connection has failed early, so this question is not open any more.
    record.unanswered_since.reset();
  }
}

Duration SilentOwners::short_wait(const Record& record) const {
  return options_.read_hedge() + std::min(record.usual, options_.read_hedge());
}

Duration SilentOwners::whole_wait(const Record& record, Instant asked) const {
  const Duration half = options_.replica_timeout() / 2;
  return (asked < record.lags_until ? options_.read_hedge() : half) + std::min(record.usual, half);
}

SilentOwners::Wait SilentOwners::wait(const ReplicaPlan& plan, Instant asked, Instant deadline,
                                      Instant now) const {
  Wait out;
  for (const std::size_t owner : plan.asking_order()) {
    const auto found = records_.find(plan.owners[owner].node);
    const Record record = found == records_.end() ? Record{} : found->second;
    const Instant since = std::min(asked, record.unanswered_since.value_or(asked));
    const Instant retry_end = std::min(asked, record.retried) + short_wait(record);
    const Instant end = std::min(std::max(since + whole_wait(record, asked), retry_end),
                                 asked + (deadline - asked) / 4);
    if (end <= now) continue;
    out.owners |= Quorum::bit(owner);
    out.until = std::min(out.until, end);
  }
  return out;
}

}  // namespace parley::replication
