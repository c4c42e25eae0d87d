// CrdtOperation: one client's update of a CRDT. One owner reads the key at the
// update's level, so that it knows what was removed or deleted, and mints the new value. Replicas
// cannot tell a repeated update from a new one, so another owner is asked only if the first has
// provably done nothing. The leader of a serial key updates it like any other value.
#pragma once

#include <memory>

#include "replication/crdt/crdt_update.h"
#include "replication/read/read_coordinator.h"
#include "replication/write/direct_write.h"
#include "replication/write/owner_catch_up.h"

namespace parley::replication {

class CrdtOperation {
 public:
  // The request is of the kind Crdt.
  CrdtOperation(Coordination& parts, SerialRequest&& request, PassOn pass_on,
                std::function<void(SerialReply&&)> reply, std::function<void()> ended);

  void start();
  ByteView key() const { return request_.write.key; }

 private:
  std::optional<Error> make_plan();
  void plan_and_ask();
  void ask_time(void (CrdtOperation::*then)());
  void ask_next();
  void forward(std::size_t owner);
  void read_here();
  void read_wider(ReadReach reach);
  void mint_in_turn();
  void mint_here();
  void on_minted(WriteReply&& written);
  void ask_leader();
  void on_answer(SerialReply&& answer);
  void finish(SerialReply&& reply);

  Coordination& parts_;
  SerialRequest request_;
  const PassOn pass_on_;
  std::function<void(SerialReply&&)> reply_;
  std::function<void()> ended_;
  RequestTrace trace_{parts_.world.loop, false};
  ReplicaPlan plan_;
  std::vector<std::size_t> unasked_;  // the first one is next
  bool has_asked_time_ = false;
  std::optional<DeferredCheck> deferred_;  // until the read has ended
  std::unique_ptr<ReadOperation> read_, wider_read_;
  std::optional<ReadReach> wider_reach_;  // set if the wider read has succeeded
  std::unique_ptr<OwnerCatchUp> catch_up_;
  SessionMark mark_;
  std::shared_ptr<CrdtUpdate> update_;
  std::unique_ptr<DirectWrite> write_;
  bool is_writing_ = false;
  std::unique_ptr<LeaderCall> leader_call_;
  runtime::Timer timer_;
  Lifetime alive_;
};

}  // namespace parley::replication
