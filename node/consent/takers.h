// Takers: which members have all that they gain by a change of the ring. It asks them, and answers
// when they ask.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "api/schema/peer_admin.h"
#include "base/lifetime.h"
#include "membership/driver/gossiper.h"
#include "node/changes/copy_progress.h"
#include "runtime/loop.h"
#include "runtime/rpc/rpc.h"

namespace parley::node {

class Takers {
 public:
  Takers(runtime::Loop& loop, runtime::Rpc& rpc, membership::Gossiper& gossiper,
         const CopyProgress& progress)
      : loop_(loop), rpc_(rpc), gossiper_(gossiper), progress_(progress) {}

  void view_changed();
  // Asks whoever has not said yet that it needs nothing more of the change under way.
  void ask();
  // All have said it, of this very step.
  bool have_all() const;
  // How far it is: one line for people.
  std::string state() const;
  // The end of such a line, which names those of these nodes whose disks are full.
  std::string full_disks(const std::vector<NodeId>& nodes) const;
  // This node's answer about that step.
  api::PeerTaken taken(std::uint64_t change) const;

 private:
  bool has_taken(std::uint64_t change) const;
  bool is_full(const NodeId& node) const;
  std::vector<NodeId> missing() const;

  runtime::Loop& loop_;
  runtime::Rpc& rpc_;
  const membership::Gossiper& gossiper_;
  const CopyProgress& progress_;
  std::uint64_t change_ = 0;  // what the answers are about
  std::map<NodeId, bool> has_all_;
  std::map<NodeId, bool> is_full_;  // as each said last
  std::map<NodeId, runtime::CallHandle> calls_;
  Lifetime lifetime_;
};

}  // namespace parley::node
