#include "replication/write/attempt_dates.h"

#include <algorithm>

#include "base/send_time.h"
#include "replication/version/purgeable.h"
#include "replication/write/route_machine.h"

namespace parley::replication {

void AttemptDates::on_admitted(const WriteRequest& request, Instant now) {
  is_touch_ = request.touch != Touch::No;
  if (is_touch_) return;
  first_sent_ = received_sent_ = request.sent;
  if (!request.retry_age) {
    seems_late_ = request.sent && now - *request.sent > kSendTimeTolerance;
    return;
  }
  first_sent_ = request.sent.value_or(now) - *request.retry_age;
  retry_age_ = request.retry_age;
}

Instant AttemptDates::on_forward(Instant now) {
  if (!first_sent_) first_sent_ = now;
  return latest_sent();
}

bool AttemptDates::on_answer(WriteReply& answer, Instant sent, Instant now) {
  const std::uint32_t age_ms = std::exchange(answer.age_ms, 0);
  return answer.outcome == Outcome::NotWritten || !is_misdated(age_ms, now - sent);
}

void AttemptDates::on_reply(WriteReply& reply, bool is_own_retry, Instant now) const {
  if (is_own_retry && first_sent_ && is_misdated(reply.age_ms, now - latest_sent())) {
    mark_unknown(reply, misdated_write());
    reply.replicas.clear();
  }
  const bool went_by_age = has_stamps_ || reply.outcome == Outcome::NotWritten;
  if (received_sent_ && went_by_age) {
    const Duration age = now - std::min(*received_sent_, now);  // It may be rounded up beyond now.
    reply.age_ms = std::max(reply.age_ms, static_cast<std::uint32_t>(to_millis(age)));
  }
  if (reply.age_ms <= to_millis(kSendTimeTolerance)) reply.age_ms = 0;
}

// An unmarked attempt is dated later by the tolerance, so that the usual write is stamped on
// arrival, and a pipeline keeps its order.
std::optional<Instant> AttemptDates::backdated_to(Instant now) const {
  if (!first_sent_ || retry_age_) return first_sent_;
  const Instant date = *first_sent_ + kSendTimeTolerance;
  return to_millis(now - date) > 0 ? std::optional(date) : std::nullopt;
}

// Stamps are lifted above the mark, and so above later writes. A purge that an operator asks for
// has its mark at the present, and shall not refuse every write that has waited in a queue.
bool AttemptDates::may_be_purged(std::int64_t age_ms, WallTime now, const Purges& purges) const {
  constexpr std::int64_t kMinRefusedAgeMs = 200;
  const bool is_old = age_ms >= kMinRefusedAgeMs && now > purges.mark;
  const WallTime sent{after_mark(now, purges.mark).millis - age_ms};
  if (has_stamps_ && is_old) return sent <= purges.mark;
  return (retry_age_ || is_old) && sent <= purges.horizon && purges.has_run_since_first_sent;
}

WallTime AttemptDates::earliest_stamp(Instant now, WallTime wall, Duration trip) const {
  const Duration age = now - first_sent_.value_or(now);
  return {wall.millis - to_millis(age + trip + kSendTimeTolerance)};
}

}  // namespace parley::replication
