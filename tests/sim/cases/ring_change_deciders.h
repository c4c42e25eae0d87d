// Production's deciders for the exploration of a changing ring: what each node makes of each record
// of the one that joins, leaves or shifts. They are functions of that record alone, so all is asked
// before.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "membership/records/records.h"
#include "membership/view.h"
#include "repair/anti_entropy/shared_cache.h"
#include "replication/replica_plan.h"
#include "tests/catch.h"

namespace parley::sim::ring_explorer {

// The key is owned by the mover, X and Y, or by X, Y and the spare, where the mover is off the ring
// or has few slots.
inline constexpr std::size_t kMover = 0, kX = 1, kY = 2, kSpare = 3, kNodes = 4;
inline constexpr std::size_t kRecordsMost = 5;  // that the mover tells
using Nodes = std::uint8_t;                     // a set
inline Nodes one(std::size_t node) { return static_cast<Nodes>(1U << node); }

// Who is not there in a cluster of three nodes with the mover, and in one of two.
inline constexpr Nodes kOfThree = 1U << kSpare, kOfTwo = 1U << kX | 1U << kY;

// What the mover does; or the others take it for lost, and remove it.
enum class Way : std::uint8_t { Joins, Leaves, IsRemoved, Grows, Shrinks };
inline const char* to_text(Way way) {
  constexpr std::array names = {"join", "leave", "removal", "shift to more", "shift to less"};
  return names[static_cast<std::size_t>(way)];
}
inline bool is_shift(Way way) { return way == Way::Grows || way == Way::Shrinks; }

// How far the mover is.
enum class Phase : std::uint8_t {
  Before,   // Joining, Leaving, Removing, Shifting
  Between,  // Entering, Emptying, Dropped, Shifted: the later owners, without the one that gained
            // the key
  After,    // Normal, Left, Removed
};
inline constexpr std::array kPhases = {Phase::Before, Phase::Between, Phase::After};
inline std::size_t at(Phase phase) { return static_cast<std::size_t>(phase); }

using LevelKind = replication::Level::Kind;

struct Plan {
  Nodes up = 0;  // who is asked, and counts
  std::size_t required = 0;
  bool operator==(const Plan&) const = default;
};

// What a node makes of the mover's record that it knows.
struct Known {
  std::uint64_t ring = 0, stage = 0;
  std::uint64_t step = 0;                       // as StateSaver::ring_step
  std::array<std::uint64_t, kNodes> digests{};  // for a comparison with each other node
  Nodes peers = 0;                              // whom it has to compare itself with
  Nodes sharers = 0;                            // with whom it compares this key
  std::array<bool, kPhases.size()> admits{};    // requests that were planned in this phase
  bool owns = false;
};

class RingDeciders {
 public:
  RingDeciders(Way way, Nodes absent)
      : way_(way),
        joins_(way == Way::Joins),
        gains_(joins_ || way == Way::Grows),
        absent_(absent),
        asker_(is_there(kX) ? kX : kSpare) {
    for (std::size_t node = 0; node < kNodes; ++node) {
      ring::RingRecord record{node_id(node), 1, ring::RingStatus::Normal, "default", {}};
      record.slots = ring::allocate_slots(*ring::Ring::build(rings_), record.node, 8);
      rings_.push_back(record);
    }
    const auto& many = rings_[kMover].slots;
    few_ = {many.begin(), many.begin() + 1};
    const auto with = view_of(asker_, 0, gains_ ? Phase::After : Phase::Before).ring;
    const auto without = view_of(asker_, 0, gains_ ? Phase::Before : Phase::After).ring;
    const auto is_it = [&] {
      return !with->owns(node_id(kSpare), slot(), 3) && !without->owns(node_id(kMover), slot(), 3);
    };
    for (int i = 0; absent == 0 && !is_it(); ++i) key_ = "key" + std::to_string(i);
    for (const LevelKind level : {LevelKind::One, LevelKind::Quorum, LevelKind::All}) {
      for (const Phase phase : kPhases) make_plan(level, phase);
    }
    for (std::size_t node = 0; node < kNodes; ++node) {
      for (std::size_t number = 0; number < kRecordsMost && is_there(node); ++number) {
        for (const Phase phase : kPhases) know(node, number, phase);
      }
    }
    for (std::size_t number = 0; number < kRecordsMost; ++number) {
      for (const Phase phase : kPhases) heed(number, phase);
    }
  }

  bool is_there(std::size_t node) const { return (absent_ & one(node)) == 0; }
  ring::RingStatus status(Phase phase) const {
    using ring::RingStatus;
    constexpr std::array joining = {RingStatus::Joining, RingStatus::Entering, RingStatus::Normal};
    constexpr std::array leaving = {RingStatus::Leaving, RingStatus::Emptying, RingStatus::Left};
    constexpr std::array removed = {RingStatus::Removing, RingStatus::Dropped, RingStatus::Removed};
    constexpr std::array shifting = {RingStatus::Shifting, RingStatus::Shifted, RingStatus::Normal};
    if (way_ == Way::IsRemoved) return removed[at(phase)];
    if (is_shift(way_)) return shifting[at(phase)];
    return (joins_ ? joining : leaving)[at(phase)];
  }
  const Plan& plan(LevelKind level, Phase phase) const { return plans_.at(level)[at(phase)]; }
  // Who owns the key before the change only.
  std::size_t displaced() const { return gains_ ? kSpare : kMover; }
  // `number`: of the record among all that the mover wrote.
  const Known& known(std::size_t node, std::size_t number, Phase phase) const {
    return known_[node][number][at(phase)];
  }
  // Does a node that knows the one record take the other one for newer?
  bool heeds(std::size_t held, Phase held_phase, std::size_t told, Phase told_phase) const {
    return heeds_[held][at(held_phase)][told][at(told_phase)];
  }

 private:
  static NodeId node_id(std::size_t node) {
    NodeId id;
    id.octets[0] = static_cast<std::uint8_t>(node + 1);
    return id;
  }
  Slot slot() const { return slot_of(kWholeKeys.token_of(key_)); }

  membership::NodeRecord record_of(std::size_t node, std::size_t number, Phase phase) const {
    membership::NodeRecord record;
    record.node = node_id(node);
    record.generation = 1;
    record.version = 1;
    record.address = "127.0.0." + std::to_string(node + 1);
    record.peer_port = 7401;
    record.ring = rings_[node];
    if (node != kMover) return record;
    record.version = record.ring.version = number + 1;
    record.ring.status = status(phase);
    record.serves = !joins_ || phase == Phase::After;
    if (is_shift(way_)) stand(record.ring, phase);
    return record;
  }
  void stand(ring::RingRecord& ring, Phase phase) const {
    const bool has_many = (phase == Phase::Before) != (way_ == Way::Grows);
    ring::Stand other = ring.stand();
    (has_many ? other.slots : ring.slots) = few_;
    if (phase != Phase::After) ring.way = {other};
  }

  // As ViewPublisher::publish makes it.
  membership::View view_of(std::size_t self, std::size_t number, Phase phase) const {
    membership::Records records;
    membership::View view;
    view.self = node_id(self);
    membership::KeyspaceRecord keyspace;
    keyspace.id.octets[0] = 9;
    keyspace.name = "default";
    view.keyspaces = {keyspace};
    for (std::size_t node = 0; node < kNodes; ++node) {
      if (!is_there(node)) continue;
      const auto record = record_of(node, number, phase);
      (void)records.merge(record);
      if (!record.ring.has_left() || node == self) view.members.push_back({record, 0, {}});
    }
    view.ring = records.ring();
    view.change = records.change();
    return view;
  }

  Plan plan_of(LevelKind level, const membership::View& view) const {
    const auto plan = replication::plan_replicas(view, view.keyspaces[0].id, key_, {level, 0});
    REQUIRE(plan.ok());
    Plan out;
    out.required = plan->required;
    for (std::size_t node = 0; node < kNodes; ++node) {
      for (const auto& owner : plan->owners) {
        if (owner.node == node_id(node) && owner.up) out.up |= one(node);
      }
    }
    return out;
  }

  void make_plan(LevelKind level, Phase phase) {
    plans_[level][at(phase)] = plan_of(level, view_of(asker_, 0, phase));
    // Whoever makes it, and however often the mover came this far.
    for (std::size_t node = 0; node < kNodes; ++node) {
      if (is_there(node)) REQUIRE(plan_of(level, view_of(node, 1, phase)) == plan(level, phase));
    }
  }

  void heed(std::size_t held, Phase held_phase) {
    for (std::size_t told = 0; told < kRecordsMost; ++told) {
      for (const Phase phase : kPhases) {
        membership::Records records;
        (void)records.merge(record_of(kMover, held, held_phase));
        heeds_[held][at(held_phase)][told][at(phase)] =
            records.merge(record_of(kMover, told, phase));
      }
    }
  }

  void know(std::size_t node, std::size_t number, Phase phase) {
    const auto view = view_of(node, number, phase);
    const auto& keyspace = view.keyspaces[0].id;
    Known& known = known_[node][number][at(phase)];
    known.ring = view.ring->digest();
    known.step = known.ring ^ (view.change ? view.change->id() : 0);
    known.stage = repair::SharedCache::stage(view);
    known.owns = view.ring->owns(view.self, slot(), 3);
    repair::SharedCache cache;
    for (std::size_t peer = 0; peer < kNodes; ++peer) {
      if (peer == node || !is_there(peer)) continue;
      known.digests[peer] = repair::SharedCache::digest(view, node_id(peer));
      const auto shared = cache.get(view, storage::kDefaultKeyspace, node_id(peer));
      // As AntiEntropy has it, nothing is had from one that is lost.
      const bool is_lost = way_ == Way::IsRemoved && peer == kMover;
      if (!shared->empty() && !is_lost) known.peers |= one(peer);
      if (shared->contains(slot())) known.sharers |= one(peer);
    }
    for (const Phase planned : kPhases) {
      const auto asker = view_of(asker_, 0, planned);
      const auto plan = replication::plan_replicas(asker, keyspace, key_, {});
      known.admits[at(planned)] =
          replication::same_owners(view, keyspace, key_, plan->ring_digest, plan->owner_ids());
    }
  }

  const Way way_;
  const bool joins_, gains_;  // the mover gains the key
  const Nodes absent_;
  const std::size_t asker_;  // any node but the mover
  std::vector<Slot> few_;    // of the mover
  std::vector<ring::RingRecord> rings_;
  std::string key_ = "key";
  std::map<LevelKind, std::array<Plan, kPhases.size()>> plans_;
  template <class T>
  using ByRecord = std::array<std::array<T, kPhases.size()>, kRecordsMost>;
  std::array<ByRecord<Known>, kNodes> known_;
  ByRecord<ByRecord<bool>> heeds_{};
};

}  // namespace parley::sim::ring_explorer
