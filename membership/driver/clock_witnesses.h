// ClockWitnesses: makes requests wait until other members have told their clocks anew.
//
// A machine that stood still with both clocks takes its samples for fresh, and nothing on it says
// otherwise. Only the answer to a question that left after a request came shows that the time is no
// earlier than that request. A majority of the members is awaited, this node included, since any
// minority may have stood still together. If it is slow to come, the answers that the request needs
// anyway are enough. Each member has one question under way at most, which all requests share.
#pragma once

#include <array>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "membership/driver/view_publisher.h"
#include "membership/driver/world.h"

namespace parley::membership {

// Visits a member that is up on each other machine, while `visit` returns true. It begins after
// this node, which spreads the questions of a large cluster.
void visit_peers(const View& view, const PeerClocks& clocks,
                 const std::function<bool(const NodeRecord&)>& visit);

class ClockWitnesses {
 public:
  enum class Scope : std::uint8_t { Cluster, OwnDc };

  // While `is_settling`, the answers have raised a doubt that is about to be cleared up.
  ClockWitnesses(const GossipWorld& world, const ViewPublisher& views, const PeerClocks& clocks,
                 Scope scope, std::function<bool()> is_settling)
      : world_(world),
        views_(views),
        clocks_(clocks),
        scope_(scope),
        is_settling_(std::move(is_settling)),
        timer_(world.loop) {}

  // See Gossiper::compare_clocks().
  bool wait(ClockComparison request);
  // As in ClusterTime.
  Instant answered_until() const { return answered_until_; }

 private:
  struct Waiter {
    std::uint64_t number;
    Instant impatient_at;
    ClockComparison request;
  };
  struct Witness {
    std::uint64_t answered = 0;               // for the waiters up to this number
    Instant asked{}, ended{};                 // its last question
    Instant answered_until = Instant::min();  // when the last answered one was asked
    std::optional<Instant> silent_since;
    std::array<Duration, 2> round_trips{};  // the last ones; a single slow one means nothing
    bool is_asked = false, has_failed = false;
  };
  std::size_t seats() const;
  void step_soon();
  void step();
  void note_majority();
  std::uint64_t answered_by(std::size_t count) const;
  std::uint64_t answered_by_quick(const std::vector<const Witness*>& asked, Duration timeout) const;
  std::vector<const Witness*> ask_enough(std::size_t wanted, Instant& next);
  void ask(const NodeRecord& peer, Witness& witness);

  const GossipWorld& world_;
  const ViewPublisher& views_;
  const PeerClocks& clocks_;
  const Scope scope_;
  const std::function<bool()> is_settling_;
  std::deque<Waiter> waiters_;  // admitted requests, each until its deadline at most
  std::map<NodeId, Witness> witnesses_;
  std::uint64_t last_number_ = 0;
  Instant answered_until_ = Instant::min();
  bool is_step_posted_ = false;
  runtime::Timer timer_;
  Lifetime alive_;
};

}  // namespace parley::membership
