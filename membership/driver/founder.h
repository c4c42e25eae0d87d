// Founder: founds a cluster, and gives it up again if this node is meant for that of a seed.
//
// Nobody hears of a new cluster before it is on disk. Two clusters under one name would each answer
// for half of the data, so the only member of a cluster asks its seeds before it serves. If one is
// in another cluster of the same name, the side without data gives way. If this node has data and
// the other cluster is in use, it refuses to run. Nodes may give up their clusters for each other's
// at the same time: the one that Join then chooses to found takes its own back.
#pragma once

#include <functional>
#include <optional>

#include "base/lifetime.h"
#include "membership/driver/layout_follower.h"

namespace parley::membership {

class Founder {
 public:
  // `join` begins the search for the cluster of the seeds, after this node has given up its own.
  Founder(const GossipWorld& world, const RecordExchange& exchange, CopyGuard& guard,
          const ViewPublisher& views, LayoutFollower& layouts, std::function<void()> join);

  // No seed has a cluster, and it is this node's turn to make one.
  void found();
  // Starts a node again that is the only member of its cluster.
  void restart_alone();
  // A seed turns out to be in another cluster while this node is a member.
  void on_foreign_seed(const Endpoint& seed, const Error& reason);
  // See Gossiper::accepts_writes().
  bool accepts_writes() const { return world_.loop.now() >= writes_paused_until_; }

 private:
  // What a seed in another cluster says of that.
  enum class OtherCluster : std::uint8_t {
    Unrelated,   // it has another name, or the seed says nothing
    Undecided,   // the seed has only just started, and may give its cluster up
    Empty,       // the seed alone, without data
    HasMembers,  // others than the seed, and no data
    HoldsData,
  };
  struct OwnCluster {
    ClusterId id;
    Bytes key;
    Records records;
    ring::RingRecord ring;
    Vote vote;
  };

  static OtherCluster other_cluster_of(const Result<JoinAskReply>& answer);
  void ask_other_cluster(const Endpoint& seed, std::function<void(OtherCluster)> done);
  // These call `proceed` unless the seed's cluster keeps this node from starting in its own.
  void on_seed_answer(const Endpoint& seed, const runtime::Task& proceed,
                      const Result<MemberSync>& answer);
  void start_beside(const Endpoint& seed, const runtime::Task& proceed, OtherCluster theirs);
  void learn_members(const MemberSync& members);
  void give_up_cluster(const Endpoint& seed);
  void take_cluster_back();
  void restart_for(const Endpoint& seed);
  void restart_when_quiet(const Endpoint& seed);
  void log_foreign(const Endpoint& seed, const Error& reason);

  const GossipWorld& world_;
  const RecordExchange& exchange_;
  CopyGuard& guard_;
  const ViewPublisher& views_;
  LayoutFollower& layouts_;
  const std::function<void()> join_;

  std::optional<OwnCluster> given_up_;  // in this boot
  std::optional<Instant> foreign_logged_at_;
  Instant writes_paused_until_{};
  runtime::Timer quiet_timer_{world_.loop};
  Lifetime seed_calls_;  // It is reset once one seed's answer makes the others irrelevant.
};

}  // namespace parley::membership
