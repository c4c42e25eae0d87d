// ApplyRetries: how commands and batches are sent again, so that they apply at most once. Pure.
//
// A round is one CallPlan over the nodes. Another round follows if the outcome is still open, since
// the key's leader remembers results, or if the client's clock was wrong. An attempt is open from
// when it is sent until it is refused. While any is open, all further ones are marked as retries,
// and carry the same time.
#pragma once

#include <optional>
#include <vector>

#include "api/schema/requests.h"
#include "base/address.h"

namespace parley::client {

// Nodes remember a caller's own op-id for ten minutes, so a later attempt would be applied again.
inline constexpr Duration kMaxTimeoutWithCallersId = 5min;

class ApplyRetries {
 public:
  ApplyRetries(Instant start, Duration timeout) : deadline_(start + timeout), timeout_(timeout) {}

  struct Marks {
    WallTime first_sent;
    bool is_retry;
  };
  Marks send(WallTime cluster_time);
  // An attempt was answered NotWritten.
  void refused() { --open_attempts_; }
  // It was refused for its time. The one that the node has named may hold for this key alone.
  void correct_time(WallTime time) { corrected_time_ = time; }

  // A node said Unknown, as one that is cut off does to each retry. Later rounds ask it last.
  void note_unknown(const Endpoint& node) { unsure_.push_back(node); }
  void reorder(std::vector<Endpoint>& order) const;

  // The pause before the next round. nullopt: there is none, and take_result() is the answer.
  std::optional<Duration> end_round(ApplyResult result, Instant now);
  ApplyResult take_result() { return std::move(result_); }
  Instant deadline() const { return deadline_; }

 private:
  const Instant deadline_;
  const Duration timeout_;
  std::size_t open_attempts_ = 0, rounds_ = 0;
  WallTime first_sent_;
  std::optional<WallTime> corrected_time_;
  ApplyResult result_;
  std::vector<Endpoint> unsure_;
};

}  // namespace parley::client
