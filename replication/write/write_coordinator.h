// WriteOperation: admits a client's write, and drives its RouteMachine and its AttemptDates.
#pragma once

#include <forward_list>
#include <memory>
#include <optional>

#include "base/lifetime.h"
#include "replication/coordination.h"
#include "replication/expiry/touch.h"
#include "replication/read/read_coordinator.h"
#include "replication/write/hint_write.h"
#include "replication/write/owner_catch_up.h"
#include "replication/write/owner_write.h"
#include "replication/write/route_machine.h"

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
  void perform(RouteMachine::Effect effect);
  std::optional<Error> inadmissible(const membership::View& view);
  Status follow_session(const membership::View& view);
  void refuse(Error error, bool with_receipt = true);
  void plan();
  TimeNeed time_need() const;
  void ask_time();
  void check_hints();
  void write_here();
  void read_for_touch();
  void check_after(ReadReply&& read);
  void on_touch_read(ReadReply&& read, bool has_awaited_majority = false);
  void on_owner_reply(WriteReply&& reply);
  void on_dated(WriteReply&& reply);
  void ask_leader();
  void list_owners();
  void date_attempt();
  void forward(std::size_t owner);
  void compare_clocks_with(std::size_t owner);
  void pass_to(std::size_t owner);
  void send_to(std::size_t owner);
  void write_hints();
  void finish(WriteReply&& reply);

  Coordination& parts_;
  AdmittedWrite write_;  // before those who carry it out
  const PassOn pass_on_;
  std::function<void(WriteReply&&)> reply_;
  std::function<void()> ended_;

  ReplicaPlan plan_;
  RouteMachine machine_{pass_on_ == PassOn::Yes};
  std::optional<DeferredCheck> deferred_;  // until the replicas have answered
  Instant check_begun_{};
  std::unique_ptr<ReadOperation> touch_read_;
  std::unique_ptr<TouchDecision> touch_;  // once that read has ended
  std::forward_list<OwnerCatchUp> catch_ups_;
  SessionMark mark_;
  std::optional<OwnerWrite> owner_write_;
  std::unique_ptr<WriteReply> stored_;  // its `ok`, until the leader has absorbed the write
  std::unique_ptr<LeaderCall> leader_call_;
  std::unique_ptr<HintWrite> hint_write_;
  runtime::Timer deadline_timer_, hedge_timer_, ring_timer_;
  Lifetime alive_;
};

}  // namespace parley::replication
