// CopyGuard is the driver of identity/acceptance.h, which decides whether this process may act as
// the member whose id is on its disk. It sends that decider's questions and ends the boot for it.
// It also keeps the history of boots, and the address of the last one, in the saved state.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "membership/driver/world.h"
#include "membership/identity/acceptance.h"

namespace parley::membership {

// Gives this node's address, unless others may listen there too, as behind a wildcard.
std::optional<Endpoint> exclusive_address(const GossiperStart& start);
// Draws the nonce of this boot, and adds the last boot to the history.
BootHistory history_at_start(const GossiperStart& start, const std::optional<SavedState>& saved,
                             std::uint64_t store_commits, Random& random);

class CopyGuard {
 public:
  struct Hooks {
    // Reads what a member says of this node's place. It gives false if this node is no member.
    std::function<bool(const MemberSync&)> hear_of_self;
    std::function<void(const NodeId&, const Endpoint&)> sync_with;
    std::function<void()> accepted;
  };

  CopyGuard(const GossipWorld& world, const BootHistory& history, Swim& swim,
            const RecordExchange& exchange, Hooks hooks);

  // restore() also takes out of `saved` what a copied disk must not believe.
  void restore(SavedState& saved);
  void save_into(SavedState& state) const;

  // Makes a node a member again that was one in an earlier boot.
  void rejoin();
  // A joiner has found its own record at a seed. If a later boot wrote that, this boot ends, and
  // the result is false. Otherwise await_acceptance() follows when the joiner becomes a member.
  bool resume_from(const NodeRecord& record, const NodeId& seed);
  void await_acceptance();
  // Restarts the node with a rebuild, because its disk is an old copy.
  void restart_as_old_copy();
  void on_rebuilt();
  void stop() { timer_.cancel(); }

  // The first three are events of Acceptance.
  void on_other_boot(const OtherBoot& other);
  void on_accepted_by(const NodeId& member, Instant asked);
  void on_own_address(const Endpoint& address) { acceptance_.on_own_address(address); }
  // Members know these earlier boots, and the rebuild that is under way makes up for them.
  void on_covered_boots(const std::vector<std::pair<Generation, BootMark>>& boots);
  // A process with a copy of this disk has asked whether this one runs. It will exit by itself.
  void on_copy_at(const Endpoint& at);
  // A member knows that this very boot has made more commits than the disk has.
  void on_rollback(std::uint64_t commits_known);

  const Acceptance& acceptance() const { return acceptance_; }
  bool is_accepted() const { return acceptance_.is_accepted(); }
  bool is_in_doubt() const { return acceptance_.is_in_doubt(); }
  // See Gossiper::previous_address().
  std::optional<Endpoint> previous_address() const {
    return rival_address_ == world_.local.self.peer() ? std::nullopt : rival_address_;
  }

 private:
  void perform(Acceptance::Step step);
  std::vector<Endpoint> members_to_ask() const;
  void ask_members();
  void on_answer(const Result<MemberSync>& message);
  void ask_objectors();
  void decide();
  void exit_for_rival();
  bool was_replaced() const;
  void end_exclusion();

  const GossipWorld& world_;
  Swim& swim_;
  const RecordExchange& exchange_;
  const Hooks hooks_;

  Acceptance acceptance_;
  // Another process may run there: the last boot had this address, or feared a boot that had it.
  std::optional<Endpoint> rival_address_;
  bool is_old_copy_ = false;
  std::optional<Instant> copy_logged_at_;
  runtime::Timer timer_;
  Lifetime lifetime_;
};

}  // namespace parley::membership
