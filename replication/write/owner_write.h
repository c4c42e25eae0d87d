// OwnerWrite: coordinates a write on a node that owns the key: mints at the own replica, tells all
// other owners at once, and keeps hints for those that are down, fail or stay silent. All disks
// sync at the same time. Lives on after the reply until every other owner has acked or has a hint.
// Remote owners that do not count are left to the Relay, which gets the set with the reply.
//
// Where the last writer wins, a retry that has reached its level goes to the owners a second time,
// now as confirmed (version/retry_log.h). The stamp of an origin that is cut off must not count.
// So does any write whose origin learns from an owner that it has missed a confirmed retry.
#pragma once

#include <functional>

#include "base/lifetime.h"
#include "replication/coordination.h"
#include "replication/write/write_quorum.h"
#include "runtime/loop.h"

namespace parley::replication {

class OwnerWrite {
 public:
  struct Events {
    std::function<void(WriteReply&&)> reply;
    // Instead of `reply`: the write could not be minted here, or no disk took it. This object has
    // nothing left to do then, and does not call `ended`.
    std::function<void(Error)> declined;
    std::function<void()> ended;
  };
  // The plan has the coordinator among its owners and no refusal. It is borrowed, and made anew
  // when some owner's ring differs. `alive`: of the operation that this is a part of.
  OwnerWrite(Coordination& parts, AdmittedWrite& write, ReplicaPlan& plan, const Lifetime& alive,
             Events events);
  void start();
  // Instead of start(): mints nothing, and gives all owners this encoded set. For that the
  // coordinator need not be one of them.
  void start_with(Bytes set);
  // What was written, if it met a promise at a level that implies `quorum`. Then `ok` does not hold
  // until the key's leader has absorbed it, since that may be proposing without a look at the
  // others.
  const Bytes* set_for_leader() const {
    return met_promise_ && minted_ && plan_.implies_quorum() ? &minted_->set : nullptr;
  }

 private:
  void store_everywhere();
  void confirm();
  void on_minted(Minted&& minted);
  void on_stored(const Status& stored);
  void decline();
  void fan_out();
  void relay();
  void send(std::size_t owner, OutgoingCopy& copy);
  void on_failed(std::size_t owner, ErrorCode code);
  void on_ack(std::size_t owner, std::uint64_t round, const Status& ack);
  bool lacks_retries(const StoreCopyReply& reply) const;
  void fetch_retries(std::size_t owner);
  bool needs_second_round() const;
  void ask_again();
  void count_own();
  void keep_hint(std::size_t owner);
  void keep_missing_hints();
  bool needs_hint(std::size_t owner) const;
  void on_patience();
  bool awaits_only_laggards(Duration within) const;
  void on_deadline();
  void evaluate();
  void end_if_complete();
  bool is_undone() const;
  bool reached() const;
  void answer(Outcome outcome);
  Error shortfall() const;
  bool complete() const;

  Coordination& parts_;
  AdmittedWrite& write_;
  ReplicaPlan& plan_;
  const Lifetime& alive_;
  Events events_;
  WriteHere here_;

  WriteQuorum quorum_;
  std::optional<Minted> minted_;
  std::optional<CausalContext> context_;  // for the writer, once minted
  std::optional<Status> stored_;          // here
  std::uint64_t round_ = 0;               // of the plan: an answer to an older plan changes nothing
  std::vector<std::size_t> wrong_ring_;
  bool replied_ = false, met_promise_ = false;
  bool past_patience_ = false, past_deadline_ = false;
  bool over_ = false, is_confirming_ = false, has_fetched_ = false;
  runtime::Timer deadline_timer_, patience_timer_, ring_timer_;
};

}  // namespace parley::replication
