// AttemptDates: when a write was first sent, what each of its attempts says about that, and whether
// a reply can be trusted. Pure: the time comes with each event.
//
// An attempt may be held up, and must then not displace a later write. So its origin dates it back
// to the first sending (base/send_time.h). But a sender that has stood still makes its attempts
// seem older than they are, and under `lww` they would lose to earlier writes. So a reply tells the
// age that its origin has assumed, the sender compares that with the time that it has waited, and
// no retry confirms a date that is in doubt. docs/internals/versions.md has the reasons.
#pragma once

#include <optional>

#include "replication/requests.h"

namespace parley::replication {

class AttemptDates {
 public:
  // What the node knows of purges when it mints.
  struct Purges {
    WallTime mark, horizon;
    bool has_run_since_first_sent = false;
  };

  // Takes the dates of a request as it has come. A touch has none, since it is never sent twice.
  void on_admitted(const WriteRequest& request, Instant now);
  void on_planned(bool has_stamps) { has_stamps_ = has_stamps; }
  // An attempt begins that RouteMachine has marked. An earlier one has set the first sending.
  void on_retry(Instant now) { retry_age_ = now - first_sent_.value(); }
  // The latest attempt leaves for an owner. Returns its WriteRequest::sent.
  Instant on_forward(Instant now);
  // That owner has answered. False: it took the attempt for older than it is, so the write has to
  // end as `unknown`. A further attempt might find this one, and be acknowledged with its stamp.
  static bool on_answer(WriteReply& answer, Instant sent, Instant now);
  // Tells the sender which age its attempt was given. `is_own_retry`: this node has both made and
  // minted a retry, whose stamp no other sender can judge.
  void on_reply(WriteReply& reply, bool is_own_retry, Instant now) const;

  // The mark of the latest attempt.
  const RetryAge& retry_age() const { return retry_age_; }
  // Of any attempt; nullopt: there is only the one that this node mints.
  const std::optional<Instant>& first_sent() const { return first_sent_; }
  // Whether no attempt may follow one that may have arrived. A touch that comes late changes a
  // later value. A retry would confirm a date that may be wrong, so it is left to the sender.
  bool allows_only_one_attempt() const { return is_touch_ || (seems_late_ && has_stamps_); }
  // Whether the node compares its clock with an owner's anew before it forwards the attempt.
  bool needs_clock_comparison() const { return retry_age_ && has_stamps_; }

  // The time for which an origin stamps the attempt; nullopt: now.
  std::optional<Instant> backdated_to(Instant now) const;
  // Whether a purge may have erased what has replaced an attempt that is dated back by `age_ms`.
  bool may_be_purged(std::int64_t age_ms, WallTime now, const Purges& purges) const;
  // The earliest stamp that any attempt of this retried write can rightly have. `trip` is the time
  // by which this attempt may seem later than another one that has not come as far.
  WallTime earliest_stamp(Instant now, WallTime wall, Duration trip) const;

 private:
  // When the latest attempt was sent, by the first sending and its mark.
  Instant latest_sent() const { return first_sent_.value() + retry_age_.value_or(Duration{}); }

  std::optional<Instant> first_sent_;
  std::optional<Instant> received_sent_;  // what the request said when it came
  RetryAge retry_age_;
  bool is_touch_ = false, has_stamps_ = false;
  bool seems_late_ = false;  // the request came unmarked, and seemed old by then
};

}  // namespace parley::replication
