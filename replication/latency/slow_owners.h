// SlowOwners: in which order a coordinator asks the owners of a key, given how quickly they have
// answered lately. Pure. Who counts for a level is the plan's business, and never changes by it.
// The reasons stand in docs/internals/requests.md.
#pragma once

#include <array>
#include <cstddef>
#include <optional>
#include <vector>

#include "base/laggards.h"
#include "replication/replica_plan.h"

namespace parley::replication {

class SlowOwners {
 public:
  // This node's own store.
  static constexpr NodeId kHere{};
  static constexpr std::size_t kBusyCalls = 256;

  void read(const NodeId& owner, Duration took, Instant now) { reads_.answered(owner, took, now); }
  // Of durable writes only.
  void wrote(const NodeId& owner, Duration took, Instant now) {
    writes_.answered(owner, took, now);
  }
  // Another owner could not tell what became of a write that this one passed on for its slow disk.
  // Perhaps the others do not reach each other: for a while this owner mints by itself.
  void passing_failed(Instant now) { passes_from_ = now + kPassingPause; }

  // A call to another centre has spent so long on the network.
  void crossed(ring::DcId dc, Duration round_trip);
  // What the WAN adds to a call: 0 for a local owner, and the maximum until it is measured.
  Duration round_trip(const PlannedOwner& owner) const;
  // The longest one among the owners that count and are up.
  Duration round_trip(const ReplicaPlan& plan) const;

  // The nearest centres come first.
  // An owner that is slow to write comes last too, even if it reads quickly: it lacks the newest
  // writes, and the read would wait for its repair.
  std::vector<std::size_t> reading_order(const ReplicaPlan& plan, Instant now);
  // The owners that are up and do not count for the level, the nearest first.
  std::vector<std::size_t> uncounted_order(const ReplicaPlan& plan) const;
  struct LateRead {
    std::vector<std::size_t> awaited;  // owners
    std::size_t next = 0;              // whom a hedge would ask
    Duration waited{}, timeout{};
    std::size_t open_calls = 0;  // of this node to other nodes, for all its requests
  };
  // Whether the hedge had better wait. Under too much load all owners answer late, and a hedge for
  // each read would make them later still. It does not wait if an awaited owner has fallen silent.
  bool hedge_waits(const ReplicaPlan& plan, const LateRead& read, Instant now);
  // For a write that is passed to another owner.
  std::vector<std::size_t> minting_order(const ReplicaPlan& plan, Instant now);
  // Had this owner better pass a write on than mint it? Never one that it could complete alone:
  // that has to succeed whether or not the others can be reached.
  bool lags_here(const ReplicaPlan& plan, Instant now);
  // The own copy may lack writes that this node has acknowledged.
  bool is_behind_here(Instant now) { return writes_.is_late(kHere, now); }
  // Its writes have been late for a while, but have taken less than `span`.
  bool acks_late_within(const NodeId& owner, Duration span, Instant now) {
    return writes_.is_late(owner, now, span);
  }

 private:
  static constexpr Duration kPassingPause = 2s;

  Laggards<NodeId> reads_, writes_;
  Instant passes_from_{};
  std::array<std::optional<Duration>, ring::kMaxDcs> round_trips_ = {};  // moving averages
};

}  // namespace parley::replication
