// ReadOperation: one client read. Asks as many owners as the level needs, hedges the slow ones,
// repairs before answering where the level demands it; at `any` the hints answer if no replica
// does. A serial record is not repaired so: its leader answers instead, unless the level
// does not imply `quorum`. Before a write it may ask more owners than the level needs (ReadScope).
// In a session it asks further owners until it has found what the session has seen.
//
// The size of a value shows only when it is found. If there is no room for it then, the read drops
// it, waits for that room, and begins again. So a small read never waits for large ones.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "base/lifetime.h"
#include "replication/coordination.h"
#include "replication/hints/hint_search.h"
#include "replication/read/full_owners.h"
#include "replication/read/open_question.h"
#include "replication/read/read_merge.h"
#include "replication/serial/leader_call.h"

namespace parley::replication {

class ReadOperation {
 public:
  // `is_late`: a replica was asked before, and keeps silent.
  ReadOperation(Coordination& parts, ReadRequest&& request, bool is_late,
                std::function<void(ReadReply&&)> reply, std::function<void()> ended);
  // Before start(): what it loads counts there, and not among the plain reads.
  void count_in(runtime::Throttle& throttle) { throttle_ = &throttle; }
  // Before start(), for a get that comes from a group. The question is used only during start().
  void take_over(OpenQuestion& question);
  void start();
  ByteView key() const { return request_.key; }
  // For whoever keeps the values longer than this operation. It may be null.
  const runtime::Throttle::TicketPtr& room() const { return room_; }
  // What the replicas hold together, once they have given the reply its values.
  const VersionSet& merged() const { return by_leader_ ? by_leader_->set : merge_->merged(); }
  WallTime time() const { return time_; }  // by which they expired; 0: none has an expiry
  bool has_local_read_failed() const { return local_ && local_->has_failed; }
  // Whether this owner is known to have all of merged().
  bool is_held_by(const NodeId& node) const {
    const auto is_it = [&node](const PlannedOwner& owner) { return owner.node == node; };
    return (merge_->holding() & Quorum::where(plan_.owners, is_it)) != 0;
  }

 private:
  bool needs_local_read() const;
  void read_local();
  void end_local_read(const std::optional<Error>& error);
  void begin();
  void plan_and_ask();
  void advance();
  void ask(const std::vector<std::size_t>& owners);
  enum class OwnCopy : std::uint8_t { Counted, NotHere, BeginsAgain };
  OwnCopy read_at_once();
  bool find_room(const Result<ReadAnswer>& answer);
  bool find_room_for(std::size_t bytes);  // and for the hints that were found
  void wait_for_room(std::size_t bytes);
  void ask_one(std::size_t owner, std::uint64_t held);
  bool is_asked(const PlannedOwner& owner, std::uint64_t held) const;
  void await_question(std::size_t owner, std::function<void(Result<ReadAnswer>)> then);
  void ask_later(std::size_t owner);
  void hedge();
  void ask_all_live();
  void limit_wait();
  bool widens();
  void on_read(std::size_t owner, std::uint64_t round, Result<ReadAnswer>&& answer);
  void count(std::size_t owner, Result<ReadAnswer>&& answer);
  void repair(const std::vector<std::size_t>& owners);
  void pass_over_repairs();
  void on_unavailable();
  void note_failure(std::size_t owner, ErrorCode code);
  std::string shortfall(const std::string& when) const;
  void search_hints();
  void answer_from_hints();
  void on_deadline();
  void answer(const VersionSet& set, bool from_hint);
  bool rereads();
  bool needs_leader(ReadMerge::Step step) const;
  void ask_leader();
  void wait_for_clocks();
  void refuse(Error error);
  void finish(ReadReply&& reply);
  // These are in session_read.cpp.
  Status open_session();
  bool catches_up();
  void widen_session();
  Duration session_wait(Duration trip) const;
  void on_owners_asked();
  void end_catching_up();
  bool have_all_answered() const;
  Quorum::Mask unreached_owners() const;
  Status judge_for_session(const VersionSet& set, ReadReply& reply) const;
  void count_session(const ReadReply& reply);

  Coordination& parts_;
  const ReadRequest request_;
  const bool is_late_;
  std::function<void(ReadReply&&)> reply_;
  std::function<void()> ended_;
  OpenQuestion* question_ = nullptr;

  membership::ViewPtr view_;
  ReplicaPlan plan_;
  std::optional<ReadMerge> merge_;
  RequestTrace trace_;
  std::vector<std::size_t> repairing_;  // not answered yet, nor late
  FullOwners full_owners_;
  std::map<std::size_t, ErrorCode> failures_;  // of the present plan
  Instant planned_at_{};                       // when the present plan began to ask
  Instant asked_at_{};                         // the same, or when a session began to ask further
  std::uint64_t round_ = 0;
  ReadScope scope_ = request_.scope;
  bool wrong_ring_ = false;
  bool has_reread_ = false;
  bool finished_ = false;
  std::unique_ptr<HintSearch> search_;
  struct ByLeader {
    std::optional<LeaderCall> call;
    VersionSet set;
  };
  std::unique_ptr<ByLeader> by_leader_;
  struct Local {
    std::unique_ptr<ReadOperation> read;
    VersionSet set;  // once that has ended
    bool has_failed = false;
  };
  std::unique_ptr<Local> local_;  // see LocalRead
  struct Session {
    Session(std::vector<CausalContext> its_tokens, runtime::Loop& loop)
        : tokens(std::move(its_tokens)), timer(loop) {}
    // Whose answers the present plan waits for.
    enum class Stage : std::uint8_t { Level, Owners, Hints, Over };
    const std::vector<CausalContext> tokens;
    Stage stage = Stage::Level;
    bool has_missed = false;  // The replicas of the level were not enough.
    bool is_gone = false;     // No owner and no hint has what the tokens name.
    bool rereads = false;     // No hint has it, and the owners are asked once more.
    int replans = 0;
    runtime::Timer timer;
  };
  std::unique_ptr<Session> session_;
  WallTime time_;
  runtime::Throttle* throttle_ = &parts_.throttles.reads;
  runtime::Throttle::TicketPtr room_;
  runtime::Timer deadline_timer_, hedge_timer_, patience_timer_, ring_timer_;
  Lifetime alive_;
};

}  // namespace parley::replication
