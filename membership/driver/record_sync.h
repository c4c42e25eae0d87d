// RecordSync: exchanges records with the members whose digests differ from this node's. The driver
// of records/record_exchange.h.
//
// At most four exchanges are under way, and one with each peer in a sync interval. All senders that
// are not known here share one turn, so a forged one costs nothing but their delay. Only a new step
// of this node's own change goes to all members regardless of the interval.
#pragma once

#include <functional>
#include <map>
#include <set>

#include "membership/driver/layout_follower.h"

namespace parley::membership {

class RecordSync {
 public:
  RecordSync(const GossipWorld& world, const Swim& swim, RecordExchange& exchange, CopyGuard& guard,
             const ViewPublisher& views, LayoutFollower& layouts, MetricRegistry& metrics);

  void serve();
  void sync_with(const NodeId& node, const Endpoint& at);
  // Tells the members of this node's record. The digests find those that this misses.
  void announce();
  // The same, also to those with which there was an exchange just before.
  void announce_anew();
  // Tells all members that are up, however long that takes, of a step that this node has taken.
  void announce_ring();

  // Takes the records of a message, and saves them.
  void take(const MemberSync& message, const Endpoint& from, SwimOutbox& out);
  // Takes the records that waited until Swim knew the boot that wrote them, and saves them.
  void take_waiting(SwimOutbox& out);

 private:
  bool can_sync_with(const NodeId& slot) const;
  void begin_sync(const NodeId& slot, const Endpoint& at);
  void on_answer(const MemberSync& message, const Endpoint& from, Instant asked);
  void tell_of_ring();
  void serve_sync(const runtime::RpcRequest& request, const MemberSync& message,
                  const std::function<void(Result<MemberSync>)>& respond);

  const GossipWorld& world_;
  const Swim& swim_;
  RecordExchange& exchange_;
  CopyGuard& guard_;
  const ViewPublisher& views_;
  LayoutFollower& layouts_;

  // A slot is a member's id, or nil for all unknown senders.
  std::map<NodeId, Instant> synced_at_;
  std::set<NodeId> syncing_, unaware_of_ring_;
  Counter syncs_;
};

}  // namespace parley::membership
