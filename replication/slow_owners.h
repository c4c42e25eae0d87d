// SlowOwners: in which order a coordinator asks the owners of a key, given how quickly they have
// answered lately. Pure. Who counts for a level is the plan's business, and never changes by it.
// The reasons stand in docs/decisions/0030-a-slow-owner-is-asked-last.md.
#pragma once

#include <cstddef>
#include <vector>

#include "base/laggards.h"
#include "replication/replica_plan.h"

namespace parley::replication {

class SlowOwners {
 public:
  // This node's own store.
  static constexpr NodeId kHere{};

  void read(const NodeId& owner, Duration took, Instant now) { reads_.answered(owner, took, now); }
  // Of durable writes only.
  void wrote(const NodeId& owner, Duration took, Instant now) {
    writes_.answered(owner, took, now);
  }
  // Nobody knows what became of a write that this owner passed on for its slow disk. It mints by
  // itself until that disk has been late for a while again.
  void passing_failed() { writes_.forget(kHere); }

  // An owner that is slow to write comes last too, even if it reads quickly: it lacks the newest
  // writes, and the read would wait for its repair.
  std::vector<std::size_t> reading_order(const ReplicaPlan& plan, Instant now);
  // For a write that is passed to another owner.
  std::vector<std::size_t> minting_order(const ReplicaPlan& plan, Instant now);
  // Had this owner better pass a write on than mint it? Never one that it could complete alone:
  // that has to succeed whether or not the others can be reached.
  bool lags_here(const ReplicaPlan& plan, Instant now);
  // The own copy may lack writes that this node has acknowledged.
  bool is_behind_here(Instant now) { return writes_.is_late(kHere, now); }

 private:
  Laggards<NodeId> reads_, writes_;
};

}  // namespace parley::replication
