// Round: stores a leader's next record, sends it to the other owners meanwhile, and counts their
// votes. If its proposal is chosen, it lives on until each request has its level and each owner has
// the record or a hint. A driver.
//
// Owners outside the homes have no vote. They get a proposal at once if they count for the level of
// a request, and otherwise through the Relay when it is chosen.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "replication/coordination.h"
#include "replication/serial/proposer.h"
#include "replication/write/write_quorum.h"

namespace parley::replication {

// A request at its leader.
struct Pending {
  std::shared_ptr<SerialRequest> request;
  std::function<void(SerialReply&&)> done;  // empty: answered, or given up
  RequestTrace trace;
  bool was_proposed = false;
  std::optional<Quorum> level = {};  // if that may be more than a majority
  SerialReply reply = {};            // which tell() gives

  // Whoever gets a reply may destroy the node, so this is the last thing that a caller does.
  static void tell(const std::vector<std::shared_ptr<Pending>>& all);
};
using PendingPtr = std::shared_ptr<Pending>;

class Round {
 public:
  struct End {
    enum class Kind : std::uint8_t { Won, Preempted, Failed };
    Kind kind;
    Phase phase;
    LeaderMemory memory;               // for the next round
    std::vector<PendingPtr> requests;  // that this round will not answer
    Error error = {};                  // if it failed; WrongRing and DiskFull if any owner said so
  };

  // Of its record, which it has encoded, as a proposal, and as the set that shows it.
  static constexpr std::size_t kCopies = 3;

  // The plan is for a majority, and has this node among its owners. Neither callback comes inside
  // start(), and neither may destroy this object. `is_over`: nothing is left to do.
  Round(Coordination& parts, membership::ViewPtr view, ReplicaPlan plan, LeaderMemory memory,
        std::vector<PendingPtr> requests);
  // Before start(): the ticket for its record and results, until all requests are answered.
  // `wan_room`, if any, takes its place once the proposal is chosen and only levels are awaited.
  void count_in(runtime::Throttle::TicketPtr room, runtime::Throttle::TicketPtr wan_room) {
    room_ = std::move(room);
    wan_room_ = std::move(wan_room);
  }
  void start(std::function<void(End&&)> ended, std::function<void()> is_over);

 private:
  void rewrite();
  void check_clock();
  void after_clock_check();
  void rewrite_in_turn();
  bool has_scripts() const;
  RoundSettings settings() const;
  Result<VersionSet> decide(const VersionSet& own);
  void count_cost(const RoundDecision& round);
  void send(Bytes record);
  void on_stored(std::size_t owner, const Result<std::uint64_t>& digest);
  void on_differs(std::size_t owner, const Result<ReadAnswer>& answer);
  void count(std::size_t owner, const Status& vote);
  void keep_hint(std::size_t owner);
  Quorum::Mask uncounted() const;
  void store_learned();
  Error shortfall() const;
  void end(End::Kind kind, Error error = {});
  void evaluate();
  void answer_ready();

  Coordination& parts_;
  const membership::ViewPtr view_;
  const ReplicaPlan plan_;
  const std::size_t self_;
  LeaderMemory memory_;
  std::vector<PendingPtr> requests_;
  std::size_t proposed_ = 0;          // the first so many of them
  std::function<void(End&&)> ended_;  // empty: it was called
  std::function<void()> is_over_;
  storage::Purpose purpose_ = storage::Purpose::Delete;  // the least of its requests
  bool has_changed_ = false, is_past_timeout_ = false;
  Instant deadline_;
  bool needs_clock_check_ = false;  // found by a first decision, which was given up

  Phase phase_ = Phase::Prepare;
  Ballot promise_;
  Proposal::Id proposal_;
  Bytes record_;
  std::uint64_t digest_ = 0;

  WriteQuorum votes_;
  Quorum::Mask voters_ = 0;
  std::map<std::size_t, ErrorCode> failures_;
  // Whose row in which trace.
  struct TracedCall {
    std::weak_ptr<Pending> request;
    std::size_t owner, row;
  };
  std::vector<TracedCall> traced_;
  WriteHere here_;
  runtime::Throttle::TicketPtr room_, wan_room_;
  std::size_t reserved_bytes_ = 0;                  // of `room_` at the start
  runtime::Throttle::TicketPtr check_room_, turn_;  // during the clock check, and after it
  runtime::WorkToken work_;
  runtime::Timer timeout_;
  Lifetime alive_;
};

}  // namespace parley::replication
