// CopyGuard: finds out whether this process may be the node whose id its disk holds. Disks are
// copied, and every copy that runs claims the same id. The driver of identity/own_life.h.
//
// A restarted node saves its new boot, asks some members what they know of it, and only then speaks
// to all. It shows no view until the members accept this boot. Whatever is heard of another boot of
// the same id comes here, also later. If that boot runs and has the better claim, this one is
// refused. If that boot is over and this disk lacks what it wrote, this one gives way: the next
// boot begins above both, and rebuilds itself.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "membership/driver/world.h"
#include "membership/identity/inquiry.h"
#include "membership/identity/own_life.h"

namespace parley::membership {

inline constexpr const char* kAwaitsAcceptance = "the other members to accept this node's new life";

// Where nobody else can listen. Behind a wildcard or a translated address, others may.
std::optional<Endpoint> exclusive_place(const GossiperStart& start);
// Draws the nonce of this boot, and adds the last boot to those that are behind the disk.
Lineage lineage_at_start(const GossiperStart& start, const std::optional<SavedState>& saved,
                         std::uint64_t store_commits, Random& random);

class CopyGuard {
 public:
  struct Hooks {
    // Reads what a member says of this node's place. False: this node is no member any more.
    std::function<bool(const MemberSync&)> hear_of_self;
    std::function<void(const NodeId&, const Endpoint&)> sync_with;
    std::function<void()> accepted;            // views may be shown from now on
    std::function<std::string()> waiting_for;  // as Gossiper tells it
  };

  CopyGuard(const GossipWorld& world, const Lineage& lineage, Swim& swim,
            const RecordExchange& exchange, Hooks hooks);

  // restore() also takes out of `saved` what a copied disk must not believe.
  void restore(SavedState& saved);
  void save_into(SavedState& state) const;

  // Makes a node a member again that was one in an earlier boot.
  void rejoin();
  // Holds the views back until the members accept this boot.
  void await_acceptance();
  // A joiner finds its own record at a seed. False: a later boot wrote that, and this one ends.
  bool resume_from(const NodeRecord& own, const NodeId& told_by);
  // This node has all its data now.
  void end_rebuild();
  // This disk is an old copy.
  void give_way();
  void stop() { timer_.cancel(); }

  // What was heard.
  void on_other_boot(const OtherLife& other);
  // `node` takes this boot for the member, as it said in answer to what was asked at `asked`.
  void on_accepted_by(const NodeId& node, Instant asked);
  // A question that was sent to another boot at `place` came back to this process.
  void on_own_place(const Endpoint& place) { own_boot_.is_at(place); }
  // Boots that the rebuild under way makes up for.
  void on_boots_behind(const std::vector<std::pair<Generation, LifeMark>>& boots);
  // A process with a copy of this disk was started within reach. It ends by itself.
  void on_copy_at(const Endpoint& at);
  // A member knows that this very boot has made more commits than the disk has.
  void on_rollback(std::uint64_t commits_known);

  bool is_accepted() const { return own_boot_.serves(); }
  // A boot that is not behind this disk was heard of before this one was accepted.
  bool is_in_doubt() const { return own_boot_.doubted(); }
  bool is_behind_disk(const OtherLife& boot) const {
    return lineage_.holds(boot.generation, boot.mark);
  }
  // Another process with this id may answer, although this one is no member yet.
  bool awaits_other_boot() const { return first_answers_.is_open() || !own_boot_.places().empty(); }
  // See Gossiper::earlier_place().
  std::optional<Endpoint> earlier_place() const {
    return was_at_ == world_.local.self.peer() ? std::nullopt : was_at_;
  }
  // Empty if this boot is accepted and not in doubt.
  std::string waiting_for() const;

 private:
  void ask_first();
  void hear_first(const Result<MemberSync>& message);
  void speak_up();
  void judge();
  void ask_again();
  void share_lineage();
  bool was_replaced() const;
  void end_exclusion();

  const GossipWorld& world_;
  Swim& swim_;
  const RecordExchange& exchange_;
  const Hooks hooks_;

  Lineage lineage_;
  OwnLife own_boot_;
  std::optional<Endpoint> was_at_;  // in the last boot, or in one that the last boot doubted
  bool gives_way_ = false;
  Inquiry first_answers_;
  std::optional<Instant> copy_logged_at_;
  runtime::Timer timer_;
  Lifetime lifetime_;
};

}  // namespace parley::membership
