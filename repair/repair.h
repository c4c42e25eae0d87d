// Repair: making copies equal again. Read repair of what reads found stale, hint delivery when a
// target is back, anti-entropy always. This is the floor's face to the API floor.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <map>
#include "base/random.h"
#include "base/result.h"
#include "membership/layout/source.h"
#include "repair/anti_entropy/comparisons.h"
#include "repair/anti_entropy/copied.h"
#include "repair/world.h"
#include "replication/observers.h"

namespace parley::repair {

class SlotIndex;

// CleanupFailure tells why an owner has not taken records that this node no longer owns.
struct CleanupFailure {
  NodeId owner;
  std::string reason;
};

// Listens to the store (slot digests), to membership (targets that are back) and to replication
// (stale replicas).
class Repair : public storage::RecordObserver,
               public membership::MembershipObserver,
               public replication::DivergenceObserver {
 public:
  virtual void start() = 0;
  // One comparison with every co-owner that is up, now; `done` when all have ended (or `timeout`).
  // The value is the number of keys sent or received. Error Unknown when some did not end.
  virtual void run_round(Duration timeout, std::function<void(Result<std::uint64_t>)> done) = 0;
  virtual std::vector<SyncRow> status() const = 0;
  virtual Comparisons comparisons() const = 0;
  // Nobody is missing from them. Cheap, also in a large cluster.
  virtual bool has_all() const = 0;
  virtual Copied copied() const = 0;
  // From whom this node has taken everything in this stage of the layout, and whether each of them
  // was whole. With `hurry`, the others are compared soon.
  virtual std::map<NodeId, membership::Source> sources(bool /*hurry*/) { return {}; }
  // Whether records of this node are known to be damaged.
  virtual bool has_damage() const { return false; }
  // The digests of this node's slots. A repair that keeps none gives null.
  virtual const SlotIndex* slot_index() const { return nullptr; }
  // `done` comes once, in a later turn, when no co-owner is missing from comparisons().
  virtual void when_compared(std::function<void()> done) = 0;
  // The same, and only comparisons count that begin after this.
  virtual void when_compared_anew(std::function<void()> done) = 0;

  // For a purge, as AntiEntropy and Surplus describe them.
  virtual void take_deletes(WallTime mark) = 0;
  virtual std::optional<NodeId> owes_deletes() = 0;
  virtual bool hurry_cleanup() = 0;
  virtual std::optional<CleanupFailure> cleanup_failure() const = 0;
};

std::unique_ptr<Repair> make_repair(RepairWorld world, Random random);

}  // namespace parley::repair
