#include "api/client/apply_retries.h"

#include <array>
#include <utility>

#include "base/final_error.h"

namespace parley::client {

ApplyRetries::Marks ApplyRetries::send(WallTime cluster_time) {
  const bool is_retry = open_attempts_++ > 0;
  if (!is_retry) first_sent_ = corrected_time_.value_or(cluster_time);
  return {first_sent_, is_retry};
}

void ApplyRetries::reorder(std::vector<Endpoint>& order) const {
  for (const Endpoint& node : unsure_) {
    if (std::erase(order, node) > 0) order.push_back(node);
  }
}

std::optional<Duration> ApplyRetries::end_round(ApplyResult result, Instant now) {
  static constexpr std::array<Duration, 3> kPauses = {2ms, 50ms, 250ms};
  const ErrorCode code = result.error ? result.error->code : ErrorCode::Internal;
  const bool is_settled = result.outcome == Outcome::Ok || result.is_decided;
  const bool corrects_clock =
      code == ErrorCode::ClockSkew && result.now.millis != 0 && open_attempts_ == 0 && rounds_ < 2;
  if (is_settled || result_.outcome != Outcome::Unknown) result_ = std::move(result);
  const bool is_open = !is_settled && result_.outcome == Outcome::Unknown && !is_final(code);
  if ((!is_open && !corrects_clock) || rounds_ == kPauses.size()) return std::nullopt;
  const Duration pause = kPauses[rounds_++];
  // A node that has used up its time answers in the last tenth of ours.
  if (deadline_ - now < pause + timeout_ / 8) return std::nullopt;
  return pause;
}

}  // namespace parley::client
