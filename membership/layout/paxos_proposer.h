// PaxosProposer: carries this node's proposals through both phases of Paxos (paxos.h), one after
// the other, and tells the members what was chosen.
//
// A proposal that lost is made again of the winning layout. Each layout lists the last proposals,
// so one that another proposer has completed is not applied twice. This node also proposes by
// itself: to get its vote back, and to close an instance that another proposer has left open. So a
// value that only a cut-off node has accepted cannot take effect on a later day.
#pragma once

#include <list>
#include <optional>

#include "base/random.h"
#include "membership/layout/proposer.h"
#include "membership/layout/voter.h"
#include "membership/peers.h"

namespace parley::membership {

class PaxosProposer final : public LayoutProposer {
 public:
  PaxosProposer(const LayoutWorld& world, Voter& voter, Random random);

  void propose(Proposal proposal, Chosen done) override;
  void spread(std::function<void(bool)> done) override;
  // This node has a newer layout.
  void layout_changed();

 private:
  struct Pending {
    explicit Pending(runtime::Loop& loop) : timeout(loop) {}
    Proposal proposal;
    Chosen done;
    std::uint64_t id = 0;
    std::optional<LayoutVersion> sent;    // it may have been accepted as the successor of this one
    std::optional<LayoutVersion> closes;  // it is needless once this one has a successor
    unsigned attempts = 0, failures = 0;
    runtime::Timer timeout;
  };
  using PendingAt = std::list<Pending>::iterator;
  struct Phase {
    VoteRequest request;
    Tally tally;
  };

  void attempt();
  bool ends_by_layout(const Layout& layout);
  void begin_phase(const Ballot& ballot, LayoutPtr value, const std::vector<NodeId>& lost);
  void ask(const NodeId& voter, const VoteRequest& request);
  void on_reply(const Claim& voter, bool had_layout, const Result<VoteReply>& reply);
  void advance();
  void on_promised(bool by_survivors);
  void on_chosen(const LayoutPtr& layout);
  void on_failed();
  void retry();
  void end_phase();
  void fail(PendingAt pending, Error error);
  Chosen take(PendingAt pending);
  void tell(const ViewPtr& members, Duration timeout, std::function<void(bool)> done);
  void look();

  const LayoutWorld& world_;
  Voter& voter_;
  Random random_;
  std::list<Pending> pending_;  // the first is under way
  std::unique_ptr<Phase> phase_;
  std::uint64_t round_ = 0;      // the highest that was seen
  std::uint64_t undecided_ = 0;  // the voter's count of votes at the last look
  Instant closes_at_{};
  Peers peers_;
  runtime::Timer attempt_timer_, look_timer_;
  Lifetime phase_lifetime_, lifetime_;
};

}  // namespace parley::membership
