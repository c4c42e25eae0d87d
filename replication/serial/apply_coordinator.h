// ApplyOperation: one client's commands on a key. If they only read, they run here on what a read
// at their level finds. An update of a CRDT goes to any owner, and all else to the key's leader.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "replication/crdt/crdt_coordinator.h"
#include "replication/read/read_coordinator.h"
#include "replication/serial/leader_call.h"

namespace parley::replication {

class ApplyOperation {
 public:
  // `effect`: what values::check() says of the commands.
  ApplyOperation(Coordination& parts, ApplyRequest&& request, Result<values::Effect> effect,
                 std::function<void(ApplyReply&&)> reply, std::function<void()> ended);
  void start();
  ByteView key() const {
    return call_ ? call_->key() : crdt_ ? crdt_->key() : ByteView(request_.key);
  }

 private:
  void on_read(ReadReply&& read);
  void run_here(ReadReply&& read);
  void finish(ApplyReply&& reply);

  Coordination& parts_;
  ApplyRequest request_;
  const Result<values::Effect> effect_;
  std::function<void(ApplyReply&&)> reply_;
  std::function<void()> ended_;
  std::unique_ptr<ReadOperation> read_;
  std::optional<LeaderCall> call_;
  std::unique_ptr<CrdtOperation> crdt_;
  runtime::Throttle* throttle_ = &parts_.throttles.commands;
  runtime::Throttle::TicketPtr turn_;
  runtime::Timer deadline_timer_;
  Lifetime alive_;
};

}  // namespace parley::replication
