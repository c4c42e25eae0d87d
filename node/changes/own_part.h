// OwnPart: what the layout asks of this node. It reports how far it has copied, catches up with
// changes that it missed, objects to its own removal, and ends once it has left.
#pragma once

#include "membership/layout/layout_codec.h"
#include "node/changes/join_witnesses.h"
#include "runtime/rpc/handlers.h"

namespace parley::node {

class OwnPart {
 public:
  explicit OwnPart(const ChangeWorld& world);

  void view_changed();
  Result<membership::Progress> progress(const membership::ProgressRequest& request);

  // Its copies count, but clients should not come yet: the join may still be aborted.
  bool joins() const {
    return status_ == ring::RingStatus::Joining || status_ == ring::RingStatus::Entering;
  }
  std::string join_obstacle(const membership::View& view) const {
    return witnesses_ ? witnesses_->obstacle(view) : "";
  }
  // False at the end of a leave: the only copy of a write would go with this node.
  bool keeps_hints() const {
    return status_ != ring::RingStatus::Emptying && status_ != ring::RingStatus::Left;
  }

 private:
  void log_step(ring::RingStatus before) const;
  void look();
  void catch_up(const membership::View& view, const membership::Missed& missed);
  void say_goodbye();

  const ChangeWorld& world_;
  ring::RingStatus status_ = ring::RingStatus::Normal;
  bool says_goodbye_ = false;
  std::optional<JoinWitnesses> witnesses_;  // only while this node is Joining
  StepProposer steps_;
  runtime::Timer timer_;
  runtime::Handlers handlers_{world_.rpc};
  Lifetime lifetime_;
};

}  // namespace parley::node
