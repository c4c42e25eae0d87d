// MachineMajority: whether some voters are a majority, if each machine has one vote. A machine is
// in favour when most of its voters are, so any two majorities have a voter in common. Where no
// nodes share a machine, this is the plain majority. Pure.
#pragma once

#include <cstdint>
#include <map>

#include "membership/view.h"

namespace parley::membership {

class MachineMajority {
 public:
  void add_voter(const NodeRecord& voter, bool is_in_favour) {
    add_voter(voter.node, voter.ring.machine_id(), is_in_favour);
  }
  void add_voter(const NodeId& node, std::uint64_t machine, bool is_in_favour) {
    voters_[node] = {machine, false};
    shift(machine, -1);
    set(node, is_in_favour);
  }
  // A node that is no voter is ignored.
  void set(const NodeId& node, bool is_in_favour) {
    const auto found = voters_.find(node);
    if (found == voters_.end() || found->second.is_in_favour == is_in_favour) return;
    found->second.is_in_favour = is_in_favour;
    shift(found->second.machine, is_in_favour ? 2 : -2);
  }

  std::size_t needed() const { return leads_.size() / 2 + 1; }
  std::size_t machines() const { return leads_.size(); }
  std::size_t in_favour() const { return in_favour_; }
  bool is_reached() const { return in_favour_ >= needed(); }

 private:
  struct Seat {
    std::uint64_t machine = 0;
    bool is_in_favour = false;
  };
  void shift(std::uint64_t machine, int by) {
    int& lead = leads_[machine];
    if (lead > 0) --in_favour_;
    lead += by;
    if (lead > 0) ++in_favour_;
  }

  std::map<NodeId, Seat> voters_;
  std::map<std::uint64_t, int> leads_;  // each machine's voters in favour, less its other ones
  std::size_t in_favour_ = 0;
};

}  // namespace parley::membership
