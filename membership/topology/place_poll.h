// PlacePoll: may an empty node take the place of the member whose name it has? A decider, on the
// side of the empty node, which asks every member about that one.
//
// A name does not prove, as an address does, that the other process has ended, and one seed may
// itself be the node that is cut off. So a majority of the voters has to see the member as down, or
// the other one of two, and nobody who answers may see it as up. The rule for two lost disks is
// that of replacement.h, where a member that does not answer counts as down.
#pragma once

#include <optional>
#include <set>
#include <vector>

#include "membership/messages.h"
#include "membership/records/records.h"

namespace parley::membership {

class PlacePoll {
 public:
  // `shown`: a seed's cluster, in whose layout `member` has a place.
  PlacePoll(const JoinAskReply& shown, const NodeId& member);

  // The addresses whose answer or failure has yet to come. At first there is at least one.
  const std::set<Endpoint>& awaited() const { return awaited_; }
  void on_answer(const Endpoint& from, const Result<JoinAskReply>& answer);

  // With the address at which the seed knows it.
  const NodeRecord& member() const { return *records_.find(member_); }
  const Layout& layout() const { return *records_.layout(); }
  // The member's highest generation if its place is free. NotReady: what the node waits for.
  Result<Generation> verdict() const;
  bool is_seen_up() const { return is_seen_up_; }
  bool is_up_for_all() const { return is_seen_up_ && see_it_down_.empty(); }
  // The generation in which the member itself has answered.
  std::optional<Generation> running_boot() const { return running_boot_; }
  // Some node of the member's machine has answered.
  bool machine_runs() const { return machine_runs_; }

  // These are parts of what the node tells its operator.
  Error still_up() const;
  std::string described(const NodeId& node) const;
  std::string way_out() const;

 private:
  Status check_down() const;
  Status check_co_owners() const;

  const ClusterId cluster_;
  const NodeId member_;
  Records records_;
  std::set<Endpoint> awaited_;
  std::set<NodeId> see_it_down_;
  bool is_seen_up_ = false, is_seed_behind_ = false, machine_runs_ = false;
  std::optional<Generation> running_boot_;
  Generation generation_ = 0;
};

}  // namespace parley::membership
