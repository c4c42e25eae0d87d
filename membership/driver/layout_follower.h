// LayoutFollower: gives this node's voter and proposer (layout/) their surroundings, and follows
// the layouts that are chosen.
//
// A newer layout is used at once, and saved meanwhile. This node takes its own place from it, and
// begins to probe its new members. A layout that has let this node go ends the boot instead, unless
// the node has seen its own leave through: that one stops in order, once the others know.
#pragma once

#include <functional>

#include "membership/driver/room_check.h"
#include "membership/driver/view_publisher.h"
#include "membership/layout/admissions.h"
#include "membership/layout/paxos_proposer.h"

namespace parley::membership {

class LayoutFollower final : public LayoutProposer {
 public:
  LayoutFollower(const GossipWorld& world, runtime::Rpc& rpc, Swim& swim,
                 const RecordExchange& exchange, const CopyGuard& guard, const ViewPublisher& views,
                 PeerClocks& clocks);

  void propose(Proposal proposal, Chosen done) override;
  void spread(std::function<void(bool)> done) override;
  // See Gossiper::change_keyspace().
  void change_keyspace(const KeyspaceId& id, const KeyspaceChange& change, Duration timeout,
                       std::function<void(Result<KeyspaceRecord>)> done);

  // To be called whenever the records may have taken another layout.
  void follow(SwimOutbox& out);
  // Reads what a node says of its layout. False: this node is no member any more.
  bool hear_of_self(const LayoutNews& theirs);
  // Compares a member's layout with this one, in case they have forked.
  void compare(const NodeId& member, const LayoutNews& theirs) {
    voter_.hear(member, theirs.brief());
  }
  std::optional<NodeId> forked_with() const { return voter_.forked_with(); }
  Admissions& admissions() { return admissions_; }
  RoomCheck& room() { return room_; }

 private:
  void learn(const LayoutPtr& layout);
  // Ends this boot if the layout has let this node go, or uses formats that it does not accept.
  bool is_dismissed_by(const Layout& layout);

  const GossipWorld& world_;
  Swim& swim_;
  const RecordExchange& exchange_;
  const ViewPublisher& views_;
  PeerClocks& clocks_;

  LayoutPtr followed_;
  const LayoutWorld layout_world_;
  Voter voter_{layout_world_, world_.local.voter};
  PaxosProposer proposer_{layout_world_, voter_, Random(world_.local.nonce)};
  RoomCheck room_{world_, layout_world_.rpc};
  Admissions admissions_{
      layout_world_, proposer_,
      Gathering(world_.local.self.node, world_.start.machine.nodes, world_.options.join_retry()),
      std::bind_front(&RoomCheck::check_growth, &room_)};
  Lifetime lifetime_;
};

}  // namespace parley::membership
