// The ring: which nodes own which part of the token space. Pure and immutable; a deterministic
// function of the members' ring records, so equal digests mean equal rings.
//
// A node's tokens sit on the fixed grid of 2^16 slots. A token at slot s owns the slots after the
// previous token up to and including s (half-open interval (previous, s]), so every range is a
// union of whole slots. Consistent hashing with virtual nodes as in Dynamo (SOSP 2007, 4.2).
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/partitioner.h"
#include "ring/factors.h"

namespace parley::ring {

enum class RingStatus : std::uint8_t {
  Joining = 1,  // with slots: it copies the data that it will own
  Normal = 2,
  Leaving = 3,   // others copy the data that they will own instead of it
  Left = 4,      // for ever: it is no member any more
  Removed = 5,   // the same, and the others said so
  Entering = 6,  // it owns its slots, and fetches what it still lacks of them
  Emptying = 7,  // others own its slots, and fetch what they still lack of them
  // It is lost, and the others take its keys.
  Removing = 8,  // as Leaving, unless it comes back
  Dropped = 9,   // as Emptying, whether it comes back or not
  // It serves on, and changes its stand.
  Shifting = 10,  // whoever is to gain slots copies their data
  Shifted = 11,   // it has its later stand, and whoever gained slots fetches what it still lacks
};

// What decides which keys a node owns.
struct Stand {
  std::string rack;
  std::vector<Slot> slots;  // sorted, distinct
  auto operator<=>(const Stand&) const = default;
};

// The number of the machine that began with this node. Further nodes join under that number, so the
// record of the first need not change. Never 0.
std::uint64_t machine_begun_by(const NodeId& node);

// A member's place on the ring, as its layout has it.
struct RingRecord {
  NodeId node;
  std::uint64_t version = 0;
  RingStatus status = RingStatus::Joining;
  std::string rack;
  std::vector<Slot> slots;  // sorted, distinct
  // Replicas go to different racks, as far as there are some. Either all nodes of a cluster say so,
  // or none.
  bool spreads = false;
  // Of one that shifts: its next stand, or with Shifted the one before. Only records from before
  // the first layout may have two.
  std::vector<Stand> way = {};
  // Every member has this while racks are being turned on: its later rack, or in the hand-over its
  // earlier one.
  std::optional<std::string> other_rack = {};
  // Only a layout records these two. `machine` is 0 for a node that began a machine.
  DcId dc = kFirstDc;
  std::uint64_t machine = 0;
  bool operator==(const RingRecord&) const = default;

  // Nodes share a machine if this is equal.
  std::uint64_t machine_id() const { return machine != 0 ? machine : machine_begun_by(node); }

  Stand stand() const { return {rack, slots}; }
  // Changes it for the first one of its way.
  void swap_stand() {
    std::swap(rack, way.front().rack);
    std::swap(slots, way.front().slots);
  }

  // Chooses the placement before or after racks are turned on, if that change is under way.
  void set_spreading(bool is_on) {
    if (!other_rack || std::exchange(spreads, is_on) == is_on) return;
    std::swap(rack, *other_rack);
    if (!way.empty()) way.front().rack = rack;  // a shift amid this change is only to another lane
  }
  // Racks are on for good, so this one overrules the node's --rack.
  bool binds_rack() const { return spreads && !other_rack; }

  bool owns() const {
    return status == RingStatus::Normal || status == RingStatus::Entering ||
           status == RingStatus::Leaving || status == RingStatus::Removing || shifts();
  }
  // It is about to own its slots.
  bool comes() const {
    return status == RingStatus::Entering || (status == RingStatus::Joining && !slots.empty());
  }
  // It is about to own none.
  bool goes() const {
    return status == RingStatus::Leaving || status == RingStatus::Emptying || is_removed();
  }
  // The others see to it that it does.
  bool is_removed() const {
    return status == RingStatus::Removing || status == RingStatus::Dropped;
  }
  // It is about to own others.
  bool shifts() const { return status == RingStatus::Shifting || status == RingStatus::Shifted; }
  bool moves() const { return comes() || goes() || shifts(); }
  bool has_place() const { return owns() || (moves() && !is_out()); }
  bool has_left() const { return status == RingStatus::Left || status == RingStatus::Removed; }
  // It can never be a member again.
  bool is_out() const { return has_left() || status == RingStatus::Dropped; }
};

class Ring {
 public:
  // Of two records in one centre that claim a slot, the lower node id owns it. Of the records of
  // one node the highest version counts. The order of the records does not matter.
  static std::shared_ptr<const Ring> build(std::span<const RingRecord> records);

  // Of the records that own slots; 0 for an empty ring.
  std::uint64_t digest() const { return digest_; }
  // Distinct nodes on the ring, sorted.
  const std::vector<NodeId>& nodes() const { return nodes_; }
  bool spreads() const { return spreads_; }
  // Some machine has several nodes on the ring.
  bool shares_machines() const { return machine_count_ < nodes_.size(); }
  // RingRecord::machine_id() of each of nodes().
  const std::vector<std::uint64_t>& machine_ids() const { return machine_ids_; }

  // The owners, in order: clockwise from the slot, the first node of each of the first `count`
  // machines. Where replicas are spread, they come in rounds: the first machine of each rack, then
  // the second one of each rack that has two, and so on.
  std::vector<NodeId> preference_list(Slot slot, std::size_t count) const;
  // The nodes that a node of this rack shares its load with: those of the rack, or all nodes where
  // replicas are not spread. Sorted.
  std::vector<NodeId> rivals_of(const std::string& rack) const;
  // One node of each machine in preference order: owners first, then where stand-ins come from.
  std::vector<NodeId> walk(Slot slot) const;
  bool owns(const NodeId& node, Slot slot, std::size_t count) const;
  // Share of the slots for which `node` is among the first `count`, 0..1.
  double owned_share(const NodeId& node, std::size_t count) const;
  // Slots for which both nodes are among the first `count`: what they must agree on.
  SlotSet common_slots(const NodeId& a, const NodeId& b, std::size_t count) const;

  // Each data centre has a ring of its own, which is empty if no node there owns slots. Its digest
  // is that of a cluster of only these nodes. On the whole ring, a plain count is for each centre.
  const Ring& of(DcId dc) const;
  // The owners in all centres: those of the lowest centre first, each in its preference order.
  std::vector<NodeId> preference_list(Slot slot, Factors factors) const;
  bool owns(const NodeId& node, Slot slot, Factors factors) const;
  double owned_share(const NodeId& node, Factors factors) const;
  SlotSet common_slots(const NodeId& a, const NodeId& b, Factors factors) const;
  // The number of owners of each key, which is below the factor where there are too few machines.
  std::size_t copies(std::size_t count) const;
  std::size_t copies(Factors factors) const;

  struct Vnode {
    Slot slot;
    NodeId node;
  };
  // Sorted by slot, one per slot that is claimed in any centre. Owners change only at these.
  const std::vector<Vnode>& vnodes() const { return vnodes_; }

 private:
  using NodeIndex = std::uint32_t;  // into nodes_
  // How many distinct nodes from each vnode on are kept ready: more than any usual factor.
  static constexpr std::size_t kReady = 8;

  using Records = std::map<NodeId, const RingRecord*>;

  void place(const Records& records);
  void unite_dcs();
  void learn_machines(const Records& records);
  std::uint64_t make_digest(const Records& records) const;
  // The ring of the node's centre; for a node that owns nothing, any ring without it.
  const Ring& ring_with(const NodeId& node) const;
  std::size_t vnode_at(Slot slot) const;
  std::vector<NodeIndex> distinct_from(std::size_t vnode, std::size_t count) const;
  void learn_racks(const std::vector<std::string>& racks);
  std::vector<NodeId> named(std::span<const NodeIndex> indexes) const;
  void take(const std::vector<NodeId>& claimants,
            const std::vector<std::pair<Slot, NodeIndex>>& claims);
  void prepare_distinct();
  std::optional<NodeIndex> index_of(const NodeId& node) const;
  // Calls visit(first slot, number of slots, indexes of the first `count` nodes) for each range.
  template <typename Visit>
  void for_each_range(std::size_t count, Visit visit) const;

  std::vector<Vnode> vnodes_;
  std::vector<NodeId> nodes_;
  std::vector<NodeIndex> vnode_owner_;   // like vnodes_, as indexes
  std::vector<std::string> rack_names_;  // sorted; a single one where replicas are not spread
  std::vector<std::uint32_t> rack_;      // of each node, as an index
  bool spreads_ = false;
  std::vector<NodeIndex> ready_;  // ready_count_ for each vnode
  std::size_t ready_count_ = 0;
  std::uint64_t digest_ = 0;
  std::vector<std::uint64_t> machine_ids_;
  std::vector<NodeIndex> machine_;  // for each node, the lowest node of its machine
  std::size_t machine_count_ = 0;
  DcId dc_ = kFirstDc;
  // The rings of the centres, in their order. Empty if this is one, or only the first has nodes.
  std::vector<Ring> dcs_;
};

// Slots for a joining node, so that owned shares stay even and only what the joiner takes moves:
// no slot changes between two old nodes. Deterministic in its arguments. `count` >= 1. Where
// replicas are spread, each rack holds about one copy of everything, so the shares of its nodes are
// what has to be even. `ring` is that of the joiner's centre, and `machine` as in its record.
std::vector<Slot> allocate_slots(const Ring& ring, const NodeId& joiner, std::size_t count,
                                 const std::string& rack = "", std::uint64_t machine = 0);
// The same for a node on the ring that is to have more slots, or fewer: all that it has and some
// more, or some of them. So it only gains keys, or only loses some.
std::vector<Slot> resize_slots(const Ring& ring, const NodeId& node, std::size_t count,
                               const std::string& rack);

}  // namespace parley::ring
