// Every layout that a node of the run has had, and who owned what by it. Of production's code it
// uses the ring and the steps of a change, but not the placement or the counting.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "membership/layout/layout.h"
#include "membership/layout/paxos.h"
#include "tests/sim/history/records.h"

namespace parley::sim {

class LayoutLedger {
 public:
  // The simulator knows where nodes run, whatever a layout says. By default each is alone.
  using MachineOf = std::function<std::string(const NodeId&)>;
  LayoutLedger() = default;
  explicit LayoutLedger(MachineOf machine_of) : machine_of_(std::move(machine_of)) {}

  enum class News : std::uint8_t { Known, New, Fork };  // Fork: another layout has its version
  News add(const membership::LayoutPtr& layout);
  // Null: there is none.
  membership::LayoutPtr newest() const {
    return seen_.empty() ? nullptr : seen_.rbegin()->second.layout;
  }

  // As this node saves it.
  void add_vote(const NodeId& voter, const membership::VoterState& state);
  // Most machines of the layout before have accepted it with the disks named there, or all have.
  bool was_chosen(const membership::Layout& layout) const;

  // Before and after the change of a layout that was added, each key has its owners on distinct
  // machines, and as many as factor and machines allow in each centre. Empty: that holds.
  std::string misplacement(const membership::Layout& layout);

  // By some layout the receipt names the owners, and is ok just if both groups have their level.
  bool bears_out(const WriteRecord& write, const client::WriteResult& result) const;
  // By the newest layout; during a change, the earlier ones.
  std::vector<NodeId> owners(const std::string& key) const;
  // The scopes in which those of them that pass the test are a quorum.
  using NodeTest = std::function<bool(const NodeId&)>;
  Scopes held_by(const std::string& key, const NodeTest& test) const;
  bool has_quorum(const std::string& key, const NodeTest& test) const {
    return has_scope(held_by(key, test), kQuorumScope);
  }
  // The same by any layout, before or after its change.
  Scopes ever_held_by(const std::string& key, const NodeTest& test) const;
  // The same by the last layout that was settled, or any later one.
  Scopes held_since_settled(const std::string& key, const NodeTest& test) const;
  // Who has owned the key, or was about to.
  std::set<NodeId> owners_ever(const std::string& key) const;
  // Whether a later layout gives the key other owners than this one, or is about to.
  bool moves_after(const std::string& key, membership::LayoutVersion version) const;
  // Before and after the change of a layout that was added. None if it lacks the keyspace.
  std::vector<Spread> spreads(const membership::Layout& layout, std::uint32_t keyspace) const;
  // The layouts so far have had no data, so ever_held_by() may leave them out.
  void skip_earlier() { first_with_data_ = newest()->version; }
  // Without these nodes the newest layout has most of its votes, and each range that it moves has
  // most of its earlier and of its later owners in each centre concerned.
  bool can_go_on_without(const std::set<NodeId>& absent) const;

 private:
  struct Seen {
    membership::LayoutPtr layout;
    std::shared_ptr<const ring::Ring> before, after;
  };
  struct Group {
    std::vector<NodeId> nodes;
    std::array<std::vector<NodeId>, kMaxDcs> by_dc;
    Spread spread;
    DcCounts count(const NodeTest& test) const;
  };
  struct Groups {
    Group earlier, later;
  };
  static Group group_of(const membership::Layout& layout, const ring::Ring& ring,
                        const membership::Distribution& distribution, Slot slot);
  // Empty if the layout lacks the keyspace.
  static Groups groups_of(const Seen& seen, std::uint32_t keyspace, Slot slot);
  static Groups groups_of(const Seen& seen, const std::string& key);

  bool is_majority(const membership::Layout& layout, const NodeTest& agrees) const;
  std::string misplacement(const ring::Ring& ring, std::size_t factor);

  MachineOf machine_of_ = [](const NodeId& node) { return to_text(node); };
  std::set<std::pair<std::uint64_t, std::size_t>> well_placed_;  // digests of rings, and factors
  std::map<membership::LayoutVersion, Seen> seen_;
  membership::LayoutVersion first_with_data_;
  std::multimap<membership::LayoutVersion, std::pair<NodeId, membership::VoterState>> votes_;
};

// One line, with what is under way and who has missed something.
std::string text_of(const membership::Layout& layout);
// No change is under way, and no member has missed one.
bool is_settled(const membership::Layout& layout);

}  // namespace parley::sim
