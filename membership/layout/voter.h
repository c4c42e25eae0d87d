// Voter: answers the two phases of Paxos (paxos.h), and stores the layouts that were chosen.
#pragma once

#include <optional>

#include "base/lifetime.h"
#include "membership/layout/layout_codec.h"
#include "membership/layout/world.h"
#include "runtime/rpc/handlers.h"

namespace parley::membership {

class Voter {
 public:
  // `state` is saved with membership's.
  Voter(const LayoutWorld& world, VoterState& state);

  // `done` may come inside the call.
  void vote(const VoteRequest& request, const std::function<void(Result<VoteReply>)>& done);
  // What a member says of its layout.
  void hear(const NodeId& member, const LayoutNews& theirs);

  // Why this node neither votes nor proposes now.
  Status check_ready() const;
  // The member that has lately shown another layout of the same version.
  std::optional<NodeId> forked_with() const;
  // The layout names another disk for this member.
  bool has_forgotten() const;
  // It has voted, and has not heard what was chosen.
  bool is_undecided() const;
  const VoterState& state() const { return state_; }

 private:
  void learn(const runtime::RpcRequest& request, const LayoutNews& theirs,
             const std::function<void(Status)>& respond);

  const LayoutWorld& world_;
  VoterState& state_;
  NodeId forked_with_;  // has another layout of the same version
  Instant forked_until_{};
  runtime::Handlers handlers_{world_.rpc};
  Lifetime lifetime_;
};

}  // namespace parley::membership
