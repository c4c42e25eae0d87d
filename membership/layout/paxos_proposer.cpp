#include "membership/layout/paxos_proposer.h"

#include <algorithm>

#include "base/alternative.h"
#include "base/join_all.h"
#include "membership/layout/machines.h"
#include "membership/peer_calls.h"

namespace parley::membership {
namespace {

constexpr std::size_t kMaxPending = 64;
constexpr unsigned kMaxFailures = 3;
constexpr Duration kVoteTimeout = kLayoutVote.max_timeout, kLearnTimeout = 500ms;
constexpr Duration kBackoff = 10ms;
constexpr unsigned kMaxDoublings = 6;
constexpr Duration kLookInterval = 500ms;

Error no_majority(const View& view, std::size_t needed) {
  std::vector<NodeId> absent;
  for (const Member& member : view.members) {
    if (!member.is_up()) absent.push_back(member.record.node);
  }
  const std::string down = command_arguments(view, absent);
  const std::string advice = down.empty() ? "too few answer: try again"
                                          : "these are down or cut off:" + down +
                                                ". Start them, or repair the link: they may still "
                                                "be serving. parley doctor tells more";
  return {ErrorCode::Unavailable, "a majority of " + std::to_string(needed) +
                                      (view.ring->shares_machines() ? " machines" : " members") +
                                      " has to agree, and " + advice};
}

}  // namespace

PaxosProposer::PaxosProposer(const LayoutWorld& world, Voter& voter, Random random)
    : world_(world),
      voter_(voter),
      random_(std::move(random)),
      peers_(world.loop, world.rpc),
      attempt_timer_(world.loop),
      look_timer_(world.loop) {}

void PaxosProposer::propose(Proposal proposal, Chosen done) {
  const auto at = pending_.emplace(pending_.end(), world_.loop);
  at->proposal = std::move(proposal);
  at->done = std::move(done);
  at->id = random_.next();
  if (pending_.size() > kMaxPending)
    return fail(at,
                {ErrorCode::Overloaded, "too many changes of the layout wait on this node", 500});
  at->timeout.after(at->proposal.timeout, [this, at] {
    fail(at, {ErrorCode::Unavailable, "no majority of the members agreed in time"});
  });
  if (pending_.size() == 1) attempt_timer_.after(Duration{0}, [this] { attempt(); });
}

void PaxosProposer::layout_changed() {
  if (!look_timer_.pending()) look_timer_.after(Duration{0}, [this] { look(); });
  if (phase_ != nullptr) retry();
}

void PaxosProposer::attempt() {
  if (pending_.empty()) return;
  if (const Status ready = voter_.check_ready(); !ready)
    return fail(pending_.begin(), ready.error());
  const LayoutPtr layout = world_.newest().layout;
  if (ends_by_layout(*layout)) return;
  round_ = std::max(round_, voter_.state().last.promised.round) + 1;
  begin_phase({round_, random_.next()}, nullptr, pending_.front().proposal.lost);
}

bool PaxosProposer::ends_by_layout(const Layout& layout) {
  Pending& first = pending_.front();
  if (first.closes && *first.closes != layout.version) {
    take(pending_.begin());
    return true;
  }
  if (!first.sent || *first.sent == layout.version) return false;
  if (std::ranges::count(layout.proposals, first.id) > 0) {
    on_chosen(LayoutPtr(world_.newest().layout));
    return true;
  }
  if (layout.version.number - first.sent->number > kRememberedProposals) {
    fail(pending_.begin(), {ErrorCode::Unknown, "many other changes were made meanwhile"});
    return true;
  }
  first.sent.reset();
  return false;
}

void PaxosProposer::begin_phase(const Ballot& ballot, LayoutPtr value,
                                const std::vector<NodeId>& lost) {
  end_phase();
  const LayoutNews& base = world_.newest();
  phase_ = std::make_unique<Phase>(
      Phase{{base.brief(), ballot, std::move(value)}, {*base.layout, lost}});
  const auto view = world_.view();
  for (const NodeId& voter : std::set(phase_->tally.awaited())) {
    const bool is_asked = pending_.front().proposal.asks_down_voters ? view->find(voter) != nullptr
                                                                     : view->is_up(voter);
    if (!is_asked) phase_->tally.failed(voter);
  }
  if (phase_->tally.verdict() == Tally::Verdict::Failed) {
    return fail(pending_.begin(), no_majority(*view, phase_->tally.majority()));
  }
  for (const NodeId& voter : phase_->tally.awaited()) ask(voter, phase_->request);
}

void PaxosProposer::ask(const NodeId& voter, const VoteRequest& request) {
  const auto view = world_.view();
  const std::function<void(Result<VoteReply>)> done = phase_lifetime_.guard(
      [this, boot = world_.boot_of_member(voter), had_layout = request.base.layout != nullptr](
          const Result<VoteReply>& reply) { on_reply(boot, had_layout, reply); });
  if (voter == view->self) {
    return world_.loop.post(
        phase_lifetime_.guard([this, request, done] { voter_.vote(request, done); }));
  }
  peers_.calls().call(kLayoutVote, {view->find(voter)->record.peer(), voter}, request, done);
}

// `voter`: as it was known when it was asked. An old copy may not have noticed yet that it is one.
void PaxosProposer::on_reply(const Claim& voter, bool had_layout, const Result<VoteReply>& reply) {
  if (!voter_.check_ready()) return retry();
  const bool is_member = reply && reply->boot.generation == voter.generation &&
                         !is_other_boot(reply->boot, voter) && reply->boot.commits >= voter.commits;
  const LayoutNews base = world_.newest();
  if (!is_member || (had_layout && reply->base.version < base.version)) {
    phase_->tally.failed(voter.node);
    return advance();
  }
  if (reply->base.version < base.version)
    return ask(voter.node, {base, phase_->request.ballot, phase_->request.value});
  if (!reply->is_granted) {
    round_ = std::max(round_, reply->vote.promised.round);
    retry();
    return voter_.hear(voter.node, reply->base);
  }
  phase_->tally.granted(voter.node, reply->counts, reply->vote);
  advance();
}

void PaxosProposer::advance() {
  const Tally::Verdict verdict = phase_->tally.verdict();
  if (verdict == Tally::Verdict::Pending) return;
  if (verdict == Tally::Verdict::Failed) return on_failed();
  if (const LayoutPtr value = phase_->request.value) return on_chosen(value);
  on_promised(verdict == Tally::Verdict::Survivors);
}

void PaxosProposer::on_promised(bool by_survivors) {
  Pending& first = pending_.front();
  const Ballot ballot = phase_->request.ballot;
  const LayoutPtr base = world_.newest().layout, accepted = phase_->tally.accepted();
  if (accepted != nullptr && !by_survivors) return begin_phase(ballot, accepted, {});
  const auto lost = by_survivors ? first.proposal.lost : std::vector<NodeId>();
  const auto edit = [&](Layout& layout) {
    Status edited = first.proposal.edit(layout);
    if (by_survivors) begin_series(layout, lost);
    return edited;
  };
  // The lost voters may have helped to choose what a survivor has accepted.
  auto next = next_layout(accepted != nullptr ? *accepted : *base, edit, first.id);
  if (!next) return fail(pending_.begin(), next.error());
  first.sent = base->version;
  begin_phase(ballot, std::make_shared<const Layout>(std::move(*next)), lost);
}

void PaxosProposer::on_chosen(const LayoutPtr& layout) {
  const ViewPtr members = world_.view();  // with those that this layout lets go
  const bool is_own = std::ranges::count(layout->proposals, pending_.front().id) > 0;
  const Chosen done = is_own ? take(pending_.begin()) : nullptr;
  if (!is_own) retry();
  world_.learn(layout);
  tell(members, kLearnTimeout, [done, layout](bool) {
    if (done) done(layout);
  });
}

void PaxosProposer::on_failed() {
  Pending& first = pending_.front();
  if (first.sent || ++first.failures < kMaxFailures) return retry();
  fail(pending_.begin(), no_majority(*world_.view(), phase_->tally.majority()));
}

void PaxosProposer::retry() {
  end_phase();
  const Duration max = kBackoff * (1U << std::min(pending_.front().attempts++, kMaxDoublings));
  const auto pause = random_.below(static_cast<std::uint64_t>(max.count()));
  attempt_timer_.after(kBackoff + Duration(static_cast<std::int64_t>(pause)),
                       [this] { attempt(); });
}

void PaxosProposer::end_phase() {
  phase_lifetime_.reset();
  phase_.reset();
}

void PaxosProposer::fail(PendingAt pending, Error error) {
  if (pending->sent) error = unknown_after(error, "; the change may still take effect");
  name_alternative(error, Alternative::SameKeyspaces);
  world_.loop.post(
      lifetime_.guard([done = take(pending), error = std::move(error)] { done(error); }));
}

LayoutProposer::Chosen PaxosProposer::take(PendingAt pending) {
  if (pending == pending_.begin()) {
    end_phase();
    attempt_timer_.after(Duration{0}, [this] { attempt(); });
  }
  Chosen done = std::move(pending->done);
  pending_.erase(pending);
  return done;
}

void PaxosProposer::spread(std::function<void(bool)> done) {
  tell(world_.view(), kVoteTimeout, std::move(done));
}

void PaxosProposer::tell(const ViewPtr& members, Duration timeout, std::function<void(bool)> done) {
  const LayoutNews news = world_.newest();
  if (members == nullptr) return world_.loop.post(lifetime_.guard([done] { done(false); }));
  JoinAll<Tally> join(Tally(*news.layout, {}), [done = std::move(done)](const Tally& stored) {
    done(stored.verdict() == Tally::Verdict::Reached);
  });
  peers_.ask_all(*members, kLayoutLearn, news, {.timeout = timeout},
                 join.add([](Tally& stored, const Answers<Done>& answers) {
                   for (const auto& [node, answer] : answers) {
                     if (answer) stored.granted(node, true, {});
                   }
                 }));
  // The local disk is waited for too, since after a crash this node would serve by the layout
  // before. Whichever comes first counts, the end of the write or the timeout.
  const auto saved = join.add([self = members->self](Tally& stored, bool is_saved) {
    if (is_saved) stored.granted(self, true, {});
  });
  join.close();
  const auto local =
      lifetime_.guard([saved, has_ended = std::make_shared<bool>(false)](bool is_saved) {
        if (!std::exchange(*has_ended, true)) saved(is_saved);
      });
  const auto late =
      world_.loop.start_timer(world_.loop.now() + kVoteTimeout, std::bind_front(local, false));
  world_.save(false, lifetime_.guard([this, local, late] {
    world_.loop.cancel_timer(late);
    world_.loop.post(std::bind_front(local, true));
  }));
}

void PaxosProposer::look() {
  look_timer_.after(kLookInterval, [this] { look(); });
  const std::uint64_t votes = voter_.state().votes;
  const Instant now = world_.loop.now();
  if (std::exchange(undecided_, votes) != votes) {
    const auto jitter = random_.below(static_cast<std::uint64_t>(kVoteTimeout.count()));
    closes_at_ = now + kVoteTimeout + Duration(static_cast<std::int64_t>(jitter));
  }
  if (!pending_.empty() || !voter_.check_ready()) return;
  if (!voter_.has_forgotten() && !(now >= closes_at_ && voter_.is_undecided())) return;
  const auto name_disk = [self = world_.view()->self, disk = voter_.state().disk](Layout& layout) {
    if (LayoutMember* own = layout.find(self)) own->disk = disk;
    return Status(Done{});
  };
  propose({name_disk, 3 * kVoteTimeout}, [](const Result<LayoutPtr>&) {});
  pending_.back().closes = world_.newest().version;
}

}  // namespace parley::membership
