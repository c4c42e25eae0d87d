// NodeSupervisor: plays the service manager and the operator who keep the nodes running. It starts
// nodes again after faults, lets those that have left join anew with empty disks, and knows which
// nodes must not start now. It injects no fault.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "tests/sim/faults/fault_context.h"

namespace parley::sim {

// These count the nodes whose part in the ring has changed.
struct RingChanges {
  std::uint64_t joined = 0, left = 0, removed = 0;
  std::uint64_t moved = 0;  // They have got another weight or rack.

  std::uint64_t all() const { return joined + left + removed + moved; }
  RingChanges& operator+=(const RingChanges& other) {
    joined += other.joined;
    left += other.left;
    removed += other.removed;
    moved += other.moved;
    return *this;
  }
};

// The order of pointers would differ from one run of a seed to the next.
struct ByNodeName {
  bool operator()(const SimProcess* a, const SimProcess* b) const { return a->name() < b->name(); }
};

class NodeSupervisor {
 public:
  using NodeSet = std::set<SimProcess*, ByNodeName>;

  explicit NodeSupervisor(FaultContext& context);

  // --- Starting nodes ---

  // Starts the node unless it runs, is held back or is destroyed. If it may not start yet, its
  // start is deferred.
  void start(SimProcess& node);
  void start_after(Duration delay, SimProcess& node);
  // Kills the node if it runs, and starts it.
  void restart(SimProcess& node);
  // Starts again what has ended by itself. Call it now and then, outside the nodes' callbacks.
  void supervise();

  // --- Nodes that are no members yet ---

  // Nobody starts this empty node before release() or release_all().
  void hold_back(SimProcess& node) { held_back_.insert(&node); }
  // Lets a node that is held back join.
  void release(SimProcess& node);
  // Lets all such nodes start, but starts none.
  void release_all() { held_back_.clear(); }
  bool awaits_release(const SimProcess& node) const { return held_back_.contains(&node); }
  // This empty node starts once the cluster has its centre, and its machine has a seat for it.
  void defer_start(SimProcess& node);
  // The node waits for either of these.
  bool is_held_back(const SimProcess& node) const {
    return awaits_release(node) || deferred_.contains(&node);
  }
  // The node or its machine awaits its release, or the machine has yet to grow by this node.
  bool is_late(const SimProcess& node) const;
  bool may_be_empty(const SimProcess& node) const;
  // Makes all other machines its seeds, since any member may have left by the time it is asked.
  void seed_with_all(SimProcess& node);

  // --- Members that leave or change ---

  // Empties the disk of a node that has left, so that it can join anew. If it `was_removed`, the
  // others have not taken over its data.
  void reset_after_leaving(SimProcess& node, bool was_removed = false);
  // If the node leaves without an order of its own, it is reset and joins again when it may.
  void rejoin_when_left(SimProcess& node);
  // The others are told to remove this node, which may not learn of that before `time`.
  void note_removal(const SimProcess& node, Instant time) { unaware_until_[&node] = time; }
  bool may_be_unaware_of_removal(const SimProcess& node) const;
  // The node was told to change its weight or rack, or to give that up.
  void note_shift(const SimProcess& node) { told_to_shift_.insert(&node); }
  void note_abort(const SimProcess& node) { told_to_shift_.erase(&node); }
  // Returns the id with which the node was last seen as a member.
  std::optional<NodeId> member_id(const SimProcess& node) const;
  const RingChanges& changes() const { return changes_; }

  // --- Lost disks and machines ---

  // Only one node of a run is wiped. It is null before that.
  const SimProcess* wiped() const { return wiped_; }
  void note_wipe(const SimProcess& node);
  // Hands the machine of this stopped node to another cluster.
  void give_away(SimProcess& node);
  bool is_given_away(const SimProcess& node) const {
    return &node.machine().first() == given_away_;
  }
  // Ends the node and erases its disk. It stays down until replace_destroyed().
  void destroy(SimProcess& node);
  const NodeSet& destroyed() const { return destroyed_; }
  bool is_dc_destroyed(std::size_t dc) const;
  // No member knows the destroyed nodes any more, so their machines join anew.
  void replace_destroyed();

 private:
  bool may_start(const SimProcess& node) const;
  void start_deferred();
  void restart_failed(SimProcess& node);
  void count_changes(SimProcess& node);
  void dissolve(SimMachine& machine, bool was_removed);

  FaultContext& context_;
  std::set<const SimProcess*> held_back_, deferred_;
  std::set<const SimProcess*> joining_, changing_;  // They did so when they were last seen.
  std::set<const SimProcess*> told_to_shift_;
  std::map<const SimProcess*, Instant> unaware_until_;
  std::map<const SimProcess*, NodeId> member_ids_;
  const SimProcess* wiped_ = nullptr;
  const SimProcess* given_away_ = nullptr;
  NodeSet destroyed_;
  RingChanges changes_;
};

}  // namespace parley::sim
