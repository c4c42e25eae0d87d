// The part of ReadOperation that waits for the owners which its level does not need.
#include "replication/read/all_live.h"

#include <utility>

#include "replication/read/read_coordinator.h"

namespace parley::replication {

// Nobody is left for a hedge, so its timer ends the wait for those that the level does not need.
void ReadOperation::ask_all_live() {
  merge_->wait_for(~Quorum::Mask{0});
  hedge_timer_.after(Duration{0}, [this] { limit_wait(); });
  ask(merge_->to_ask(plan_.owners.size()));
}

void ReadOperation::limit_wait() {
  if (finished_ || is_waiting(room_) || merge_->step() != ReadMerge::Step::Ask) return;
  const auto wait =
      parts_.silent_owners.wait(plan_, asked_at_, request_.deadline, parts_.world.loop.now());
  merge_->wait_for(wait.owners);
  if (wait.owners != 0) hedge_timer_.at(wait.until, [this] { limit_wait(); });
  advance();
}

void ReadOperation::ask_later(std::size_t owner) {
  auto again = alive_.guard([this, owner, round = round_] {
    if (finished_ || round != round_) return;
    is_current(plan_, parts_.world.view()) ? ask_one(owner, merge_->digest()) : plan_and_ask();
  });
  parts_.world.loop.start_timer(parts_.world.loop.now() + kWrongRingPause, std::move(again));
}

}  // namespace parley::replication
