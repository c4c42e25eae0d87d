// ViewPublisher: makes a View of the records and of Swim's opinions, and tells the observers.
//
// No view is made before the members accept this boot, or while it is in doubt. A view whose ring
// is not on disk yet says so, and is followed by another one when it is. While this node is in a
// second cluster, views are made for membership alone.
#pragma once

#include <array>
#include <memory>
#include <set>
#include <vector>

#include "membership/driver/copy_guard.h"
#include "membership/driver/former_cluster_check.h"

namespace parley::membership {

class ViewPublisher {
 public:
  ViewPublisher(const GossipWorld& world, runtime::Rpc& rpc, Swim& swim, const CopyGuard& guard,
                FormerClusterCheck& former, MetricRegistry& metrics);

  void observe(MembershipObserver* observer) { observers_.push_back(observer); }
  // `returned`: the members of which MembershipObserver::member_returned() is to tell.
  void publish(const std::vector<NodeId>& returned = {});
  // The first view of an accepted boot also tells who has returned while it waited.
  void publish_first();
  void set_broken_links(const BrokenLinks& links);
  // This boot shows no view any more.
  void withdraw() {
    is_withdrawn_ = true;
    world_.start.on_view_hidden();
  }

  // This node is in a second cluster, or its boot is about to end.
  bool is_hidden() const { return is_withdrawn_ || former_.found().has_value(); }
  // What the other floors get.
  ViewPtr shown() const { return is_hidden() ? nullptr : view_; }
  // What membership goes by. Null before the first view.
  const ViewPtr& latest() const { return view_; }
  // See Gossiper for these two.
  std::vector<GossipRow> gossip() const;
  bool views_agree() const;
  // As Swim::admits(). It also refuses a boot that lacks the formats that are on, which views show
  // as not serving.
  bool admits(const runtime::PeerBoot& caller, bool asks) const {
    return (locked_out_.empty() || !locked_out_.contains({caller.node, caller.generation})) &&
           swim_.admits(boot_of(caller), caller.listens_at, asks);
  }

 private:
  void add_members(View& view);
  void tell_observers(const std::vector<NodeId>& returned);

  const GossipWorld& world_;
  runtime::Rpc& rpc_;
  Swim& swim_;
  const CopyGuard& guard_;
  FormerClusterCheck& former_;

  ViewPtr view_;
  bool is_withdrawn_ = false;
  BrokenLinks broken_links_;
  std::vector<MembershipObserver*> observers_;
  std::vector<NodeId> returned_early_;
  std::array<std::size_t, 4> members_by_liveness_{};
  std::vector<std::unique_ptr<Gauge>> gauges_;
  std::set<std::pair<NodeId, Generation>> locked_out_;
};

}  // namespace parley::membership
