// FormerClusterCheck: notices that this node has founded a second cluster after it lost its disk.
// The driver of identity/former_cluster.h.
//
// The members of the first cluster go on probing this node's address. When a probe comes from
// another cluster of the same name, this node asks the sender for its members. If that cluster is
// the one that this node should be in, no other floor gets a view any more, until a node joins this
// one from a new address.
#pragma once

#include <optional>

#include "membership/driver/world.h"
#include "membership/identity/former_cluster.h"

namespace parley::membership {

class FormerClusterCheck {
 public:
  explicit FormerClusterCheck(const GossipWorld& world) : world_(world) {}

  void serve();
  void on_member() { member_since_ = world_.loop.now(); }
  // `caller`, of another cluster with the same name, looks for one of its members here.
  void on_called_by(const NodeId& caller, const Endpoint& at);
  // The other side of that: a member's address is in another cluster now.
  void greet_stranger(const Endpoint& at);
  void on_records_changed();

  // While there is one, this node serves nothing.
  const std::optional<FormerCluster>& found() const { return found_; }

 private:
  void judge(FormerCluster former);

  const GossipWorld& world_;
  std::optional<FormerCluster> found_;
  Instant member_since_{}, next_question_{};
};

}  // namespace parley::membership
