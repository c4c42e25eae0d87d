// WriteOperation: one client write from its admission to its outcome: as an owner, passed on to an
// owner, or kept as hints at level `any`. For a touch, the owner reads the key first. An owner that
// finds the key serial asks its leader.
//
// Once an attempt may have reached an owner, all further ones are marked as retries
// (version/retry_log.h). If the unmarked one succeeds after that, its replicas know nothing of the
// others. So its owner is sent a retry too, and only the `ok` of a marked attempt counts, unless
// all of them are refused.
#pragma once

#include <memory>
#include <optional>

#include "base/lifetime.h"
#include "replication/coordination.h"
#include "replication/expiry/clock_gate.h"
#include "replication/expiry/clock_rule.h"
#include "replication/expiry/touch.h"
#include "replication/read/read_coordinator.h"
#include "replication/write/hint_write.h"
#include "replication/write/owner_write.h"
#include "replication/write/pass_ledger.h"

namespace parley::replication {

class WriteOperation {
 public:
  // `PassOn::No`: another node passed it here; never passed on again (WrongRing in the reply's
  // error if this node is no owner).
  WriteOperation(Coordination& parts, WriteRequest&& request, PassOn pass_on,
                 std::function<void(WriteReply&&)> reply, std::function<void()> ended);
  void start();
  ByteView key() const { return write_.request.key; }

 private:
  void take_send_time();
  std::optional<Error> inadmissible(const membership::View& view);
  std::optional<Error> inadmissible_expiry(const membership::View& view) const;
  void refuse(Error error, bool with_receipt = false);
  void choose_way();
  void on_declined(Error error);
  bool lags_here() const;
  void mint_here();
  bool waits_at_clock_gate();
  bool waits_for_clocks();
  void read_for_touch();
  void on_touch_read(ReadReply&& read);
  void on_owner_reply(WriteReply&& reply);
  // `stored`: the reply of the plain write that made `plain`.
  void ask_leader(VersionSet plain = {}, std::optional<WriteReply> stored = {});
  void pass_around();
  void pass_to_next();
  bool is_for_one_owner() const;
  void compare_clocks_with(std::size_t owner);
  void pass_to(std::size_t owner);
  void mark_retry();
  void on_passed(std::size_t owner, bool is_retry, Result<WriteReply>&& answer);
  void after_pass();
  void write_hints();
  void on_deadline();
  void finish(WriteReply&& reply);

  Coordination& parts_;
  AdmittedWrite write_;  // before those who carry it out
  const PassOn pass_on_;
  std::function<void(WriteReply&&)> reply_;
  std::function<void()> ended_;

  std::optional<Instant> sent_;  // of the request as it came
  bool may_be_misdated_ = false;
  ReplicaPlan plan_;
  PassLedger ledger_;
  std::unique_ptr<WriteReply> first_ok_;  // of the unmarked attempt, while it is sent again
  bool finished_ = false;
  std::optional<Error> own_trouble_;  // why this owner could not mint
  bool is_lagging_ = false;           // it could, but passes the write to a quicker owner
  bool has_lagged_ = false;
  ClockGate clock_gate_;
  ClockWait clock_wait_;
  std::unique_ptr<ReadOperation> touch_read_;
  std::unique_ptr<TouchDecision> touch_;  // once that read has ended
  std::optional<OwnerWrite> owner_write_;
  bool owner_has_ended_ = false;
  std::unique_ptr<LeaderCall> leader_call_;
  std::unique_ptr<HintWrite> hint_write_;
  runtime::Timer deadline_timer_, hedge_timer_, ring_timer_;
  Lifetime alive_;
};

}  // namespace parley::replication
