// OwnerCatchUp: makes an owner's copy satisfy WriteRequest::at_least, before a touch or an update
// of a CRDT is forwarded to it. The coordinator reads the key, and stores the result there unless
// the owner has it. So the tokens never travel. A driver.
#pragma once

#include "replication/read/read_coordinator.h"

namespace parley::replication {

class OwnerCatchUp {
 public:
  // `done` comes in a later turn, and may destroy this. Unreachable: the owner has not taken the
  // copy, but another one might. Any other error ends the write, of which nothing is sent yet.
  OwnerCatchUp(Coordination& parts, const WriteRequest& write, const ReplicaPlan& plan,
               std::size_t owner, std::function<void(Result<SessionMark>)> done);

 private:
  void on_read(const ReadReply& read);

  Coordination& parts_;
  const ReplicaPlan plan_;
  const PlannedOwner& owner_;
  const Instant deadline_;
  std::function<void(Result<SessionMark>)> done_;
  std::optional<ReadOperation> read_;
  Lifetime alive_;
};

}  // namespace parley::replication
