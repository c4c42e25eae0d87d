#include "replication/write/route_machine.h"

#include <algorithm>
#include <utility>

#include "base/alternative.h"
#include "base/final_error.h"

namespace parley::replication {
namespace {

std::size_t acks(const WriteReply& reply) {
  return static_cast<std::size_t>(
      std::count_if(reply.replicas.begin(), reply.replicas.end(), [](const auto& replica) {
        return replica.state == ReplicaState::Durable || replica.state == ReplicaState::Memory;
      }));
}

// A refusal for want of others, as this owner sees them.
bool is_own_view(const WriteReply& reply) {
  return reply.outcome == Outcome::NotWritten && reply.error &&
         reply.error->code == ErrorCode::Unavailable;
}

bool is_about_the_write(ErrorCode code) {
  return code == ErrorCode::SiblingCap || code == ErrorCode::TooLarge ||
         code == ErrorCode::BadContext || code == ErrorCode::InvalidArgument;
}

// It tells what to do instead, which the silence of the other owners does not.
bool is_refused_touch(const RouteMachine::Plan& plan, const std::optional<Error>& error) {
  return plan.needs_read && error && error->code == ErrorCode::ClockSkew;
}

// Of two refusals, the better one is that which another owner cannot undo.
bool is_better_reply(const WriteReply& reply, const WriteReply& than) {
  const auto rank = [](const WriteReply& one) {
    return std::tuple(one.outcome == Outcome::Ok, one.outcome == Outcome::Unknown, acks(one));
  };
  if (rank(reply) != rank(than)) return rank(reply) > rank(than);
  return is_own_view(than) && reply.error && is_about_the_write(reply.error->code);
}

}  // namespace

bool is_own_trouble(ErrorCode code) {
  return code == ErrorCode::DiskFull || code == ErrorCode::Damaged || code == ErrorCode::NotReady ||
         code == ErrorCode::ClockSkew;
}

bool was_never_begun(ErrorCode code) {
  switch (code) {
    case ErrorCode::WrongRing:
    case ErrorCode::Unreachable:
    case ErrorCode::Overloaded:
    case ErrorCode::NotReady:
    case ErrorCode::Expired:
    case ErrorCode::WrongCluster:
    case ErrorCode::Unsupported:
    case ErrorCode::NotFound: return true;
    default: return false;
  }
}

void mark_unknown(WriteReply& reply, const Error& cause, std::string_view consequence) {
  reply.outcome = Outcome::Unknown;
  reply.error = unknown_after(cause, consequence);
}

RouteMachine::Effect RouteMachine::on_admitted(bool is_serial, bool is_retry) {
  is_retry_ = is_retry;
  return is_serial ? go(State::AskingLeader, Effect::AskLeader) : Effect::Plan;
}

RouteMachine::Effect RouteMachine::on_planned(const Plan& plan) {
  plan_ = plan;
  if (own_ == Own::Lagging) own_ = Own::HasLagged;
  if (own_ == Own::Untried && plan.is_owner && plan.lags && may_forward_) own_ = Own::Lagging;
  const bool mints = plan.is_owner && (own_ == Own::Untried || own_ == Own::HasLagged);
  if (plan.needs_time && mints && !std::exchange(has_asked_time_, true))
    return go(State::Preparing, Effect::AskTime);
  if (mints && plan.needs_read) return go(State::Preparing, Effect::Read);
  if (mints) {
    own_ = Own::Origin;
    return attempt(State::Writing, Effect::Write);
  }
  if (!may_forward_) return refuse({ErrorCode::WrongRing, "this node does not own the key"});
  return go(State::Forwarding, Effect::ListOwners);
}

// The ring may have changed during any wait.
RouteMachine::Effect RouteMachine::on_resumed() {
  const bool waits = state_ == State::Planning || state_ == State::Preparing;
  return waits ? go(State::Planning, Effect::Plan) : Effect::None;
}

// What any origin would say is the answer. Otherwise another owner may take the write.
RouteMachine::Effect RouteMachine::on_declined(Error error) {
  own_ = Own::Done;
  if (error.code == ErrorCode::SerialKey) return on_met_promise();
  if (!may_forward_ || !is_own_trouble(error.code)) return refuse(std::move(error));
  if (!error_) error_ = std::move(error);
  return go(State::Forwarding, Effect::ListOwners);
}

RouteMachine::Effect RouteMachine::on_origin_ended() {
  own_ = Own::Done;
  return state_ == State::Replied ? on_replied() : Effect::None;
}

RouteMachine::Effect RouteMachine::on_owners(Owners owners) {
  owners_ = std::move(owners);
  met_wrong_ring_ = false;
  return decide();
}

RouteMachine::Effect RouteMachine::on_answer(std::size_t owner, bool was_retry,
                                             Result<WriteReply>&& answer) {
  if (has_replied()) return Effect::None;
  if (answer && answer->outcome == Outcome::Ok && !was_retry && is_retry_) {
    first_ok_ = std::make_unique<WriteReply>(std::move(*answer));
    owner_ = owner;
    return Effect::Repeat;  // its answer is still outstanding
  }
  PARLEY_CHECK(outstanding_ > 0);
  --outstanding_;
  if (!answer) {
    std::optional<Error> earlier = std::exchange(error_, answer.error());
    if (error_->code == ErrorCode::WrongRing) met_wrong_ring_ = true;
    if (!was_never_begun(error_->code)) in_doubt_ = true;
    if (is_refused_touch(plan_, earlier)) error_ = std::move(earlier);
  } else if (answer->outcome == Outcome::NotWritten && answer->error &&
             is_own_trouble(answer->error->code)) {
    error_ = answer->error;
  } else {
    if (answer->outcome == Outcome::Unknown) in_doubt_ = true;
    if (!best_ || is_better_reply(*answer, *best_)) best_ = std::move(*answer);
  }
  if (owners_.is_for_one && in_doubt_) return answer && best_ ? Effect::Give : Effect::Refuse;
  return decide();
}

RouteMachine::Effect RouteMachine::decide() {
  if (best_ && best_->outcome == Outcome::Ok) return Effect::Give;
  if (outstanding_ > 0 || state_ == State::Hinting) return Effect::None;
  // An owner that reached no majority may be cut off, which is no better than silence: the hedge
  // asks the next. If a majority acked, the rest have refused, and need no further load.
  if (best_ && best_->outcome == Outcome::Unknown) {
    const bool has_majority = 2 * acks(*best_) + owners_.uncounted > best_->replicas.size();
    if (!has_majority && !owners_.order.empty()) return Effect::None;
    return is_lagging() ? Effect::GiveUpLag : Effect::Give;
  }
  // An owner that takes too many others for dead may be cut off too, since they are up from here.
  const bool is_refused = best_ && !in_doubt_;
  if (!owners_.order.empty() && (!is_refused || is_own_view(*best_))) return forward();
  if (met_wrong_ring_ && !is_refused) return go(State::Planning, Effect::Pause);
  // Slowly is better than not at all.
  if (is_lagging() && !(best_ && best_->error && is_final(best_->error->code)))
    return go(State::Planning, Effect::Plan);
  if (is_refused) return Effect::Give;
  if (plan_.hint_counts) return Effect::CheckHints;
  return refuse(error_.value_or(Error{ErrorCode::Unavailable, "no owner is up"}));
}

RouteMachine::Effect RouteMachine::on_hedge() {
  if (!seeks_owner() || owners_.is_for_one) return Effect::None;
  if (!owners_.order.empty()) return forward();
  return plan_.hint_counts ? Effect::CheckHints : Effect::None;
}

RouteMachine::Effect RouteMachine::on_hints_checked(bool keeps_hints, bool has_time) {
  if (!seeks_owner()) return Effect::None;  // The check may have waited for clocks.
  // The owners that were asked may still say yes.
  if (outstanding_ > 0 && !(keeps_hints && has_time)) return Effect::None;
  if (keeps_hints) return attempt(State::Hinting, Effect::WriteHints);
  return refuse({ErrorCode::Unavailable, "no owner is up, and this node leaves the cluster"});
}

// In the other states, whatever it waits for keeps the deadline by itself.
RouteMachine::Effect RouteMachine::on_deadline() {
  if (state_ == State::Hinting) return Effect::StopHints;
  if (!seeks_owner()) return Effect::None;
  if (best_) return Effect::Give;
  if (is_refused_touch(plan_, error_)) return Effect::Refuse;
  return refuse({ErrorCode::Unavailable, "no owner of the key answered before the deadline"});
}

bool RouteMachine::on_reply(WriteReply& reply) {
  if (has_replied()) return false;
  state_ = State::Replied;
  if (reply.outcome != Outcome::NotWritten) return true;
  if (may_have_arrived()) {
    mark_unknown(reply, reply.error.value_or(Error{ErrorCode::NoAnswer, "no answer"}),
                 "; it was sent and may appear later");
    for (ReplicaReceipt& replica : reply.replicas) {
      if (replica.state == ReplicaState::Failed) replica.state = ReplicaState::NoAnswer;
    }
  } else if (first_ok_) {
    reply = std::move(*first_ok_);  // all other attempts were refused
  } else if (reply.error && reply.error->code == ErrorCode::Unreachable) {
    reply.error->code = ErrorCode::Unavailable;
  }
  return true;
}

RouteMachine::Effect RouteMachine::attempt(State state, Effect effect) {
  if (may_have_arrived()) is_retry_ = true;
  return go(state, effect);
}

RouteMachine::Effect RouteMachine::forward() {
  const Effect effect = attempt(State::Forwarding, Effect::Forward);
  owner_ = owners_.order.front();
  owners_.order.erase(owners_.order.begin());
  ++outstanding_;
  has_asked_time_ = false;  // A retry needs a stricter check than a first attempt.
  return effect;
}

RouteMachine::Effect RouteMachine::refuse(Error error) {
  error_ = std::move(error);
  return Effect::Refuse;
}

}  // namespace parley::replication
