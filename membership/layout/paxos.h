// One instance of Paxos (Lamport, "Paxos Made Simple", 2001), in which the voters of a layout
// choose the next one. Pure.
//
// Paxos needs voters that remember. A disk that was replaced, restored or salvaged keeps its
// member's id, but not its promises. So it takes a new number, and its votes count only once a
// layout names that number: it cannot have voted in any instance after that one before.
//
// A phase succeeds with a majority of votes that count, or with the votes of all. The latter
// include everybody who remembers anything, so nobody could know better. That is how two members,
// or a cluster that was restored as a whole, get their votes back.
//
// Majorities are counted by machines. Both phases of an instance take voters and machines from the
// same layout, so it does not matter how those of the next one differ.
#pragma once

#include <set>
#include <vector>

#include "membership/layout/layout.h"
#include "membership/machine_majority.h"

namespace parley::membership {

struct Ballot {
  std::uint64_t round = 0, nonce = 0;  // the nonce is drawn for each attempt
  auto operator<=>(const Ballot&) const = default;
};

// What a voter has said in one instance. It is on disk before anybody hears of it.
struct Vote {
  std::uint64_t instance = 0;  // the digest of the layout whose successor is chosen
  Ballot promised = {}, accepted = {};
  LayoutPtr value = nullptr;  // that was accepted
  bool operator==(const Vote&) const = default;

  // Promises the ballot, and accepts `proposed` unless it is null. False: a higher one came first.
  bool cast(std::uint64_t in, const Ballot& ballot, const LayoutPtr& proposed);
};

struct VoterState {
  std::uint64_t disk = 0;   // see LayoutMember
  std::uint64_t votes = 0;  // count as commits, so that a copy from before a vote is recognised
  Vote last = {};
  bool operator==(const VoterState&) const = default;
};

// The answers to one phase.
class Tally {
 public:
  enum class Verdict : std::uint8_t {
    Pending,
    Reached,
    Survivors,  // all but the lost voters agree, and they are no majority
    Failed,
  };

  Tally(const Layout& layout, const std::vector<NodeId>& lost);

  const std::set<NodeId>& awaited() const { return awaited_; }
  void granted(const NodeId& voter, bool counts, const Vote& vote);
  void failed(const NodeId& voter);
  Verdict verdict() const;

  std::size_t majority() const { return counted_.needed(); }
  // May have been chosen already, and so has to be proposed. Null: anything may be.
  const LayoutPtr& accepted() const { return highest_.value; }

 private:
  std::set<NodeId> awaited_;
  std::size_t voters_ = 0, granted_ = 0;
  MachineMajority counted_, possible_;  // the second includes those that are awaited
  bool has_failure_ = false;
  Vote highest_;
};

}  // namespace parley::membership
