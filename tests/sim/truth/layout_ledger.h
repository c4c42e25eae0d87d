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
  enum class News : std::uint8_t { Known, New, Fork };  // Fork: another layout has its version
  News add(const membership::LayoutPtr& layout);
  // Null: there is none.
  membership::LayoutPtr newest() const {
    return seen_.empty() ? nullptr : seen_.rbegin()->second.layout;
  }

  // As this node saves it.
  void add_vote(const NodeId& voter, const membership::VoterState& state);
  // Most voters of the layout before have accepted it with the disks named there, or all have.
  bool was_chosen(const membership::Layout& layout) const;

  // By some layout the receipt names the owners, and is ok just if both groups have their level.
  bool bears_out(const WriteRecord& write, const client::WriteResult& result) const;
  // By the newest layout; during a change, the earlier ones.
  std::vector<NodeId> owners(const std::string& key) const;
  // Who has owned the key among `max_owners` at most, or was about to.
  std::set<NodeId> owners_ever(const std::string& key, std::size_t max_owners) const;
  // Without these nodes the newest layout has most of its voters, and each range that it moves has
  // most of its earlier and of its later owners.
  bool can_go_on_without(const std::set<NodeId>& absent) const;

 private:
  struct Seen {
    membership::LayoutPtr layout;
    std::shared_ptr<const ring::Ring> before, after;
  };
  struct Groups {
    std::vector<NodeId> earlier, later;
  };
  // Empty if the layout lacks the keyspace.
  static Groups groups_of(const Seen& seen, std::uint32_t keyspace, Slot slot);
  static Groups groups_of(const Seen& seen, const std::string& key);

  std::map<membership::LayoutVersion, Seen> seen_;
  std::multimap<membership::LayoutVersion, std::pair<NodeId, membership::VoterState>> votes_;
};

// One line, with what is under way and who has missed something.
std::string text_of(const membership::Layout& layout);
// No change is under way, and no member has missed one.
bool is_settled(const membership::Layout& layout);

}  // namespace parley::sim
