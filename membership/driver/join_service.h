// JoinService: answers the nodes that ask this one whether there is a cluster to join.
//
// A member shows its cluster, or the place of the lost member that the asker is to replace. It
// refuses a version that is too old for what the cluster uses. A node that is about to be in a
// cluster says "not yet", so that the asker founds no second one. This class also holds the lease
// that stops writes while a node joins without copying data.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "membership/driver/view_publisher.h"
#include "membership/topology/join.h"

namespace parley::membership {

// What a node of an earlier version is told by a cluster that holds data.
Error too_old_to_copy(const std::string& cluster_name);

class JoinService {
 public:
  // `own_join` gives this node's own search for a cluster, or null if it has made none.
  JoinService(const GossipWorld& world, const Swim& swim, const ViewPublisher& views,
              std::function<const Join*()> own_join);

  void serve();
  // See Gossiper for these two.
  std::vector<WaitingJoiner> waiting_joiners() const;
  bool accepts_writes() const { return !lease_.stops_writes(world_.loop.now()); }

  GrantDesk& lease() { return lease_; }
  // Grants the join of the lease's holder once the writes under way have ended and left no data.
  // There is no answer if the lease ends first, or at `until`: the joiner then asks again.
  void grant_when_quiet(const NodeId& joiner, Instant until, const runtime::Responder& respond);

 private:
  Result<JoinAskReply> answer(const JoinAsk& ask, const std::string& from);
  Result<JoinAskReply> answer_as_member(const JoinAsk& ask, const std::string& from);
  void note_waiting(JoinAsk ask, const std::string& from);
  std::optional<Error> lacks_expiry(const JoinAsk& ask) const;
  Result<JoinAskReply> place_for(const JoinAsk& ask, const std::string& from) const;

  const GossipWorld& world_;
  const Swim& swim_;
  const ViewPublisher& views_;
  const std::function<const Join*()> own_join_;

  GrantDesk lease_;
  WaitingJoiners waiting_;
  Lifetime lifetime_;
};

}  // namespace parley::membership
