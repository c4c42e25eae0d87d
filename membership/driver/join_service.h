// JoinService: answers the nodes that ask this one whether there is a cluster to join.
//
// A member shows its cluster, or the place of the lost member that the asker is to replace. It
// refuses a version that is too old for what the cluster uses. A node that is about to be in a
// cluster says "not yet", so that the asker founds no second one.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "membership/driver/view_publisher.h"
#include "membership/topology/join.h"

namespace parley::membership {

class JoinService {
 public:
  // `own_join` gives this node's own search for a cluster, or null if it has made none.
  JoinService(const GossipWorld& world, const Swim& swim, const ViewPublisher& views,
              std::function<const Join*()> own_join);

  void serve();
  // See Gossiper::waiting_joiners().
  std::vector<WaitingJoiner> waiting_joiners() const;

 private:
  Result<JoinAskReply> answer(const JoinAsk& ask, const std::string& from);
  Result<JoinAskReply> answer_as_member(const JoinAsk& ask, const std::string& from);
  void note_waiting(JoinAsk ask, const std::string& from);
  Result<JoinAskReply> place_for(const JoinAsk& ask, const std::string& from) const;

  const GossipWorld& world_;
  const Swim& swim_;
  const ViewPublisher& views_;
  const std::function<const Join*()> own_join_;

  WaitingJoiners waiting_;
};

}  // namespace parley::membership
