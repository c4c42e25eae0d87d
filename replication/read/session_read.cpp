// The part of ReadOperation that looks for a state which satisfies ReadRequest::at_least.
//
// Once the level has its answers, further owners are asked one by one, in any centre, until the
// merge satisfies all tokens. If nobody is left, the answer is marked. It is refused instead if an
// owner is out of reach, unless the caller allows the mark. An owner whose record is damaged is not
// out of reach: it can get only what the others have, and may stay damaged if they have nothing.
#include <algorithm>
#include <bit>
#include <utility>

#include "replication/read/read_coordinator.h"
#include "replication/read/satisfies.h"

namespace parley::replication {
namespace {

constexpr int kMaxReplans = 8;

std::string unanswered_owners(const ReplicaPlan& plan, Quorum::Mask owners,
                              const std::map<std::size_t, ErrorCode>& failures) {
  ReplicaPlan all = plan;
  auto missing = failures;
  for (std::size_t i = 0; i < all.owners.size(); ++i) {
    all.owners[i].counts = Quorum::has(owners, i);
    missing.try_emplace(i, ErrorCode::NoAnswer);
  }
  return failed_owners(all, missing);
}

}  // namespace

Status ReadOperation::open_session() {
  if (!session_) {
    auto tokens = open_at_least(view_->cluster_key, request_.keyspace, request_.key,
                                request_.at_least->tokens);
    if (!tokens) return tokens.error();
    session_ = std::make_unique<Session>(std::move(*tokens), parts_.world.loop);
  }
  session_->stage = Session::Stage::Level;
  session_->timer.cancel();
  return Done{};
}

// True: the read goes on only after a further answer or a timer.
bool ReadOperation::catches_up() {
  using Stage = Session::Stage;
  if (session_->stage == Stage::Over) return false;
  merge_->hold(false);
  const ReadMerge::Step step = merge_->step();
  if (step == ReadMerge::Step::Ask || step == ReadMerge::Step::Unavailable) return false;
  const bool has_leader = merge_->merged().serial() != nullptr && plan_.implies_quorum();
  if (has_leader || satisfies(merge_->merged(), session_->tokens)) {
    session_->stage = Stage::Over;
    session_->timer.cancel();
    return false;
  }
  merge_->hold(true);
  if (session_->stage == Stage::Level) widen_session();
  if (session_->stage != Stage::Owners || !merge_->awaited().empty()) return true;
  merge_->next() ? ask(merge_->to_ask(1)) : on_owners_asked();
  return true;
}

void ReadOperation::widen_session() {
  session_->stage = Session::Stage::Owners;
  session_->has_missed = true;
  merge_->wait_for(0);
  merge_->widen(parts_.slow_owners.uncounted_order(plan_));
  Duration trip{};
  for (const PlannedOwner& owner : plan_.owners) {
    if (owner.up) trip = std::max(trip, parts_.slow_owners.round_trip(owner));
  }
  asked_at_ = parts_.world.loop.now();
  hedge_timer_.after(parts_.world.options.read_hedge(), [this] { hedge(); });
  // A slow owner is worth waiting for if the read would otherwise be refused.
  const Duration wait =
      request_.at_least->allows_degraded ? session_wait(trip) : (request_.deadline - asked_at_) / 2;
  session_->timer.after(wait, [this] { on_owners_asked(); });
}

// It leaves time for a marked answer, and for a write that follows.
Duration ReadOperation::session_wait(Duration trip) const {
  return std::min<Duration>(parts_.world.options.replica_timeout() + 2 * trip,
                            (request_.deadline - parts_.world.loop.now()) / 2);
}

void ReadOperation::on_owners_asked() {
  if (finished_ || is_waiting(room_) || session_->stage != Session::Stage::Owners) return;
  session_->stage = Session::Stage::Hints;
  if (wrong_ring_ && ++session_->replans <= kMaxReplans && session_wait({}) > kWrongRingPause)
    return session_->timer.after(kWrongRingPause, [this] {
      if (!finished_ && !is_waiting(room_)) plan_and_ask();
    });
  if (session_->rereads || (!have_all_answered() && plan_.level.kind != Level::Kind::Any))
    return end_catching_up();
  session_->timer.after(session_wait({}), [this] { end_catching_up(); });
  search_ = nullptr;
  search_hints();
}

// Only a read at `any` shows what hints hold. Others learn from them that the state may still come.
void ReadOperation::end_catching_up() {
  if (finished_ || is_waiting(room_) || session_->stage != Session::Stage::Hints) return;
  const bool seems_gone = have_all_answered() && search_ != nullptr && search_->is_exhaustive() &&
                          merge_->merged().context().covers(search_->merged().context());
  // A hint may have been delivered and erased after its owner had answered.
  if (seems_gone && !session_->rereads) {
    patience_timer_.cancel();
    return session_->timer.after(Duration{0}, [this] {
      if (finished_ || is_waiting(room_)) return;
      session_->rereads = true;
      plan_and_ask();
    });
  }
  session_->stage = Session::Stage::Over;
  session_->is_gone = seems_gone;
  merge_->hold(false);
  if (plan_.level.kind == Level::Kind::Any && search_ != nullptr && !search_->merged().empty())
    return answer_from_hints();
  advance();
}

bool ReadOperation::have_all_answered() const {
  return merge_->answer_count() == plan_.owners.size();
}

Quorum::Mask ReadOperation::unreached_owners() const {
  Quorum::Mask reached = merge_->answerers();
  for (const auto& [owner, code] : failures_) {
    if (code == ErrorCode::Damaged) reached |= Quorum::bit(owner);
  }
  return Quorum::where(plan_.owners, [](const PlannedOwner&) { return true; }) & ~reached;
}

// A serial key is outside the promise, since its token may name a proposal that was never chosen.
Status ReadOperation::judge_for_session(const VersionSet& set, ReadReply& reply) const {
  if (merge_->merged().serial() != nullptr || satisfies(set, session_->tokens)) return Done{};
  reply.is_degraded = true;
  reply.is_partial = !session_->is_gone;
  const Quorum::Mask unreached = unreached_owners();
  // The owners are asked a second time only after all of them have answered.
  if (request_.at_least->allows_degraded || unreached == 0 || session_->rereads) return Done{};
  return Error{ErrorCode::Unavailable,
               "the replicas that answered are behind the contexts in at-least, and " +
                   std::to_string(std::popcount(unreached)) + " of " +
                   std::to_string(plan_.owners.size()) + " cannot be reached" +
                   unanswered_owners(plan_, unreached, failures_) + "; try again, or " +
                   std::string(kAllowDegraded)};
}

void ReadOperation::count_session(const ReadReply& reply) {
  using Count = CoordinationMetrics::SessionRead;
  const bool has_missed = session_ && session_->has_missed;
  parts_.metrics.count(reply.error         ? Count::Refused
                       : reply.is_degraded ? Count::Degraded
                       : has_missed        ? Count::More
                                           : Count::First);
}

}  // namespace parley::replication
