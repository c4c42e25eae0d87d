// DirectWrite: a write that this node carries out and never forwards, of a version set that is
// ready or of an update of a CRDT. If the key is serial, its leader has to absorb the set.
#pragma once

#include <memory>
#include <optional>

#include "replication/serial/leader_call.h"
#include "replication/write/owner_write.h"

namespace parley::replication {

class DirectWrite {
 public:
  // The value of `request` only tells a put from a delete. `ended` follows `reply` once all owners
  // have the write or a hint. Both may come inside the calls below.
  DirectWrite(Coordination& parts, WriteRequest&& request, std::function<void(WriteReply&&)> reply,
              std::function<void()> ended);

  void store(const Bytes& set);
  // Errors with NotWritten: those of Replica::mint(), and WrongRing if this node is no owner.
  void mint(std::shared_ptr<CrdtUpdate> update);

 private:
  std::optional<Error> make_plan();
  OwnerWrite& make_owner_write();
  void on_owner_reply(WriteReply&& reply);
  void ask_leader(const Bytes& set);
  void finish(WriteReply&& reply);

  Coordination& parts_;
  AdmittedWrite write_;
  std::function<void(WriteReply&&)> reply_;
  std::function<void()> ended_;
  ReplicaPlan plan_;
  std::optional<OwnerWrite> owner_write_;
  bool owes_copies_ = false;
  std::unique_ptr<LeaderCall> leader_call_;
  Lifetime alive_;
};

}  // namespace parley::replication
