// SilentOwners: how long a read that asks all live owners waits for those that its level does not
// need. A decider. The time counts from an owner's oldest unanswered question, whichever read has
// sent it, so an owner that stays silent is waited for only once.
#pragma once

#include <map>
#include <optional>

#include "replication/options.h"
#include "replication/replica_plan.h"

namespace parley::replication {

class SilentOwners {
 public:
  // A silent owner that was not asked for so long may be back, and gets a short wait.
  static constexpr Duration kRetryPause = 100ms;
  // After so long it gets the whole wait again, unless the failure detector suspects it.
  static constexpr Duration kRemembered = 2s;

  explicit SilentOwners(const ReplicationOptions& options) : options_(options) {}

  void asked(const PlannedOwner& owner, Instant now);
  // A refusal is an answer too, but a call that has timed out or found no connection is none.
  template <typename T>
  void ended(const NodeId& owner, const Result<T>& answer, Instant asked, Instant now) {
    const bool is_answer = answer || (answer.error().code != ErrorCode::NoAnswer &&
                                      answer.error().code != ErrorCode::Unreachable);
    note_end(owner, is_answer, asked, now);
  }

  struct Wait {
    Quorum::Mask owners = 0;
    Instant until = Instant::max();  // when the first of them is given up
  };
  // Whom a read still waits for. It leaves three quarters of its time to the write.
  Wait wait(const ReplicaPlan& plan, Instant asked, Instant deadline, Instant now) const;

 private:
  static constexpr std::size_t kMaxOwners = 1024;

  struct Record {
    std::optional<Instant> unanswered_since;
    Instant asked{}, retried{};
    Instant answered{};  // when the newest question was sent that it has answered in time
    Duration usual{};    // how long that took, which lengthens each wait
    // Until then it gets only short waits, since it answers some questions and leaves others open.
    // So does a node whose disk hangs while its memory still has some keys.
    Instant lags_until{};
  };
  void note_end(const NodeId& owner, bool is_answer, Instant asked, Instant now);
  Duration short_wait(const Record& record) const;
  Duration whole_wait(const Record& record, Instant asked) const;

  const ReplicationOptions& options_;
  std::map<NodeId, Record> records_;
};

}  // namespace parley::replication
