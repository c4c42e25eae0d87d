// Leader: the serial requests that wait at this node. Each key has one round at a time, which takes
// all that have come since the last one, so a busy key needs one round trip and one flush for many
// requests. The coordinator's limits bound the queues. A round waits for its turn, and for room
// for its record and results. A driver.
#pragma once

#include <deque>
#include <map>
#include <vector>

#include "base/pool.h"
#include "replication/serial/clock_jumps.h"
#include "replication/serial/round.h"

namespace parley::replication {

class Leader {
 public:
  explicit Leader(Coordination& parts);

  // The reply comes in a later turn, or not at all once the deadline has passed.
  void submit(const storage::RecordKey& key, PendingPtr request);
  // A request of this key has given up. Tells what held the key up, unless that was its replicas.
  std::optional<Error> withdraw(const storage::RecordKey& key);
  runtime::Throttle& throttle() { return parts_.throttles.commands; }
  // Rounds that need the votes of another data centre have room of their own.
  runtime::Throttle& room_of(bool has_script, bool crosses_wan);
  ClockJumps& clock_jumps() { return clock_jumps_; }

 private:
  // It exists while a round of its key, or the pause before one, is under way.
  struct Queue {
    explicit Queue(runtime::Loop& loop) : pause(loop) {}
    std::deque<PendingPtr> requests;
    LeaderMemory memory;
    runtime::WorkToken work;                  // for the sets in `memory`
    std::uint64_t placement = 0;              // the key and its owners, of which `memory` speaks
    Instant begun;                            // the last round
    int preemptions = 0;                      // since the last proposal was chosen
    runtime::Throttle::TicketPtr turn, room;  // for the next round
    Instant ready;                            // since when that waits for them
    runtime::Timer pause;
  };
  using Queues = std::map<storage::RecordKey, Queue>;

  void step(Queues::iterator at);
  void step_after(Queues::iterator at, Duration pause);
  void step_in_turn(Queues::iterator at);
  bool find_room(Queues::iterator at);
  void begin_round(Queues::iterator at, membership::ViewPtr view, ReplicaPlan plan);
  void on_round(Queues::iterator at, Round::End&& end);
  void fail(PendingPtr request, const Error& error);
  std::uint64_t& chosen_at(std::uint64_t placement);

  Coordination& parts_;
  runtime::Throttle wan_rounds_, wan_script_rounds_;
  ClockJumps clock_jumps_;
  Queues queues_;
  Pool<Round> rounds_;
  // LeaderMemory::chosen plus the placement, by that placement. A key that is pushed out prepares.
  std::vector<std::uint64_t> chosen_;
  MetricFamily<Counter> rounds_total_;  // phase, result
  Counter& chosen_total_;
  Lifetime alive_;
};

}  // namespace parley::replication
