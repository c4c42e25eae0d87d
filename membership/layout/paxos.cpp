#include "membership/layout/paxos.h"

#include <algorithm>

namespace parley::membership {

bool Vote::cast(std::uint64_t in, const Ballot& ballot, const LayoutPtr& proposed) {
  if (in != instance) *this = {in};
  if (ballot < promised) return false;
  promised = ballot;
  if (proposed == nullptr) return true;
  accepted = ballot;
  value = proposed;
  return true;
}

Tally::Tally(const Layout& layout, const std::vector<NodeId>& lost) {
  for (const LayoutMember& member : layout.members) {
    if (!member.votes()) continue;
    ++voters_;
    if (std::ranges::count(lost, member.record.node) == 0) awaited_.insert(member.record.node);
    counted_.add_voter(member.record, false);
    possible_.add_voter(member.record, awaited_.contains(member.record.node));
  }
  has_failure_ = awaited_.empty();
}

void Tally::granted(const NodeId& voter, bool counts, const Vote& vote) {
  if (awaited_.erase(voter) == 0) return;
  ++granted_;
  counted_.set(voter, counts);
  possible_.set(voter, counts);
  if (vote.accepted > highest_.accepted) highest_ = vote;
}

void Tally::failed(const NodeId& voter) {
  if (awaited_.erase(voter) == 0) return;
  has_failure_ = true;
  possible_.set(voter, false);
}

Tally::Verdict Tally::verdict() const {
  if (counted_.is_reached()) return Verdict::Reached;
  if (has_failure_) return possible_.is_reached() ? Verdict::Pending : Verdict::Failed;
  if (!awaited_.empty()) return Verdict::Pending;
  return granted_ == voters_ ? Verdict::Reached : Verdict::Survivors;
}

}  // namespace parley::membership
