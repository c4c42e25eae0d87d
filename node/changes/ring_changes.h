// RingChanges: this node's part in changes of the ring, and the operator's orders about them, which
// become proposals.
#pragma once

#include "api/admin/changes/change_router.h"
#include "node/changes/change_driver.h"
#include "node/changes/copy_progress.h"
#include "node/changes/stored_data.h"
#include "node/ring_history.h"
#include "runtime/rpc/handlers.h"

namespace parley::node {

class RingChanges {
 public:
  // The state then, one line for people; empty: the nodes do not change. May be called at once.
  using Heeded = api::RingWorld::Executed;

  struct World {
    const membership::MembershipOptions& options;
    runtime::Loop& loop;
    runtime::Rpc& rpc;
    storage::Store& store;
    membership::Gossiper& gossiper;
    replication::Replication& replication;
    repair::Repair& repair;
    Logger log;
    std::function<void()> left;  // see ChangeWorld
  };

  explicit RingChanges(const World& node);

  void view_changed();
  // Of this node, of the absent ones that the order names, or of all racks.
  void heed(const client::RingOrder& order, Heeded done);
  api::RingWorld for_admin();

  bool joins() const { return own_.joins(); }
  // Why it has not joined yet, for people.
  std::string join_state() const;
  bool keeps_hints() const { return own_.keeps_hints(); }

 private:
  void heed_own(const client::RingOrder& order, Heeded done);
  void heed_racks(const client::RingOrder& order, Heeded done);
  void heed_absent(const std::vector<NodeId>& nodes, client::RingWord word, Heeded done);
  void propose(membership::Proposal proposal, const std::vector<NodeId>& nodes, const char* event,
               Heeded done);
  std::string state_of(const std::vector<NodeId>& nodes);
  std::string state_of_racks();
  std::string state_text();

  StoredData data_;
  const ChangeWorld world_;
  CopyProgress progress_;
  RingHistory history_;
  OwnPart own_;
  ChangeDriver driver_;
  runtime::Handlers handlers_{world_.rpc};
  Lifetime lifetime_;
};

}  // namespace parley::node
