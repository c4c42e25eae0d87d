// OwnerWrite: the driver of an OriginMachine. It holds the version set, and words the reply.
#pragma once

#include <functional>

#include "base/lifetime.h"
#include "replication/coordination.h"
#include "replication/write/origin_machine.h"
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
  using Answer = OriginMachine::Answer;

  void perform(const OriginMachine::Effects& effects);
  void store_set();
  void send_lost_write(const OriginMachine::Effects& effects);
  void confirm();
  void on_minted(Minted&& minted);
  void on_stored(OriginMachine::Round round, const Status& stored);
  void send(std::size_t owner, OutgoingCopy& copy);
  Answer answer_of(const Result<StoreCopyReply>& reply) const;
  void fetch_retries(std::size_t owner);
  Answer merge_retries(const Result<ReadAnswer>& copy);
  void keep_hint(std::size_t owner);
  void replan();
  void on_timeout();
  void answer(Outcome outcome);
  Error shortfall() const;

  Coordination& parts_;
  AdmittedWrite& write_;
  ReplicaPlan& plan_;
  const Lifetime& alive_;
  Events events_;
  WriteHere here_;

  OriginMachine machine_;
  std::optional<Minted> minted_;
  std::optional<CausalContext> context_;  // for the writer, once minted
  std::optional<Error> own_error_;
  bool met_promise_ = false;
  runtime::Timer deadline_timer_, replica_timer_, ring_timer_;
};

}  // namespace parley::replication
