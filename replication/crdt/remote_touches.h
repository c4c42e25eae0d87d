// RemoteTouches: fetches the touches of a CRDT from all data centres, so that a later update may
// drop expired values (expired_siblings.h). No request waits for it. What it forgets or has no room
// for is asked for again by the key's next generation. A driver.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "replication/read/read_coordinator.h"

namespace parley::replication {

class RemoteTouches {
 public:
  explicit RemoteTouches(Coordination& parts) : parts_(parts) {}

  // Merges a read at `each_quorum` into the own copy, for the values that had expired by `until`.
  void fetch(const ReplicaPlan& plan, WallTime until);
  // The `until` of the key's last fetch that has succeeded, or 0.
  WallTime fetched_until(const ReplicaPlan& plan) const;

 private:
  struct Fetch {
    ReplicaPlan plan;
    WallTime until;
    runtime::WorkToken work;
    std::unique_ptr<ReadOperation> read = {};
  };
  using Fetches = std::map<std::uint64_t, Fetch>;  // by a hash of the key and the ring
  struct Fetched {
    std::uint64_t hash = 0;
    WallTime until = {};
  };

  void store(Fetches::iterator it);
  void end(Fetches::iterator it);

  Coordination& parts_;
  Fetches fetches_;
  std::vector<Fetched> fetched_;  // by the same hash
  Lifetime alive_;
};

}  // namespace parley::replication
