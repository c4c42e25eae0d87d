#include "replication/serial/leader_call.h"

#include <algorithm>
#include <array>
#include <limits>

#include "base/alternative.h"
#include "base/final_error.h"
#include "membership/placement.h"
#include "replication/dc_levels.h"
#include "replication/serial/leader.h"
#include "replication/serial/result_log.h"
#include "replication/write/route_machine.h"

namespace parley::replication {
namespace {

// Several homes take turns, since a silent leader's whole centre may be gone.
std::vector<std::size_t> leading_order(const ReplicaPlan& plan, PassOn pass_on) {
  std::vector<std::size_t> order;
  for (const bool is_last_resort : {false, true}) {
    const auto first = static_cast<std::ptrdiff_t>(order.size());
    std::array<std::uint8_t, ring::kMaxDcs> listed{};
    std::array<std::uint8_t, std::numeric_limits<Quorum::Mask>::digits> turn{};
    for (std::size_t i = 0; i < plan.owners.size(); ++i) {
      const PlannedOwner& owner = plan.owners[i];
      if (!owner.up || !owner.counts || (owner.suspect || owner.gains) != is_last_resort) continue;
      turn.at(i) = listed.at(owner.dc)++;
      if (owner.self || pass_on == PassOn::Yes) order.push_back(i);
    }
    std::ranges::sort(order.begin() + first, order.end(), {},
                      [&turn](std::size_t i) { return std::pair(turn.at(i), i); });
  }
  return order;
}

}  // namespace

LeaderCall::LeaderCall(Coordination& parts, SerialRequest&& request, PassOn pass_on,
                       std::function<void(SerialReply&&)> reply, std::function<void()> ended)
    : parts_(parts),
      request_(std::make_shared<SerialRequest>(std::move(request))),
      pass_on_(pass_on),
      reply_(std::move(reply)),
      ended_(std::move(ended)),
      trace_(parts.world.loop, request_->write.trace),
      may_be_proposed_(!request_->plain.empty()),
      is_clients_retry_(request_->is_retry || request_->write.retry_age),
      half_time_(request_->write.deadline -
                 (request_->write.deadline - parts.world.loop.now()) / 2),
      deadline_timer_(parts.world.loop),
      next_timer_(parts.world.loop) {}

LeaderCall::~LeaderCall() { withdraw_own(); }

void LeaderCall::start() {
  WriteRequest& write = request_->write;
  // Clients give every put an op-id, and no time with it.
  is_dated_here_ = pass_on_ == PassOn::Yes &&
                   (write.op.is_nil() || request_->kind != SerialRequest::Kind::Commands);
  if (is_dated_here_) {
    request_->first_sent = parts_.world.time.now().date();
    request_->is_retry = write.retry_age.has_value();
    request_->first_sent.millis -= to_millis(write.retry_age.value_or(Duration{}));
  }
  if (write.op.is_nil()) write.op = parts_.random.id<OpId>();
  deadline_timer_.at(write.deadline, [this] {
    finish(SerialReply::failure(give_up_own().value_or(
        Error{ErrorCode::Unavailable,
              "too few replicas of the serial key answered before the deadline"})));
  });
  plan_and_ask();
}

// A level that `quorum` does not cover is needed as well. So a local read after a command at a
// local level sees its result.
std::optional<Error> LeaderCall::make_plan(const membership::View& view) {
  constexpr Level kSerial{Level::Kind::Serial, 0};
  WriteRequest& write = request_->write;
  const ring::DcId at = write.from_dc.value_or(view.self_dc);
  auto plan = plan_replicas(view, write.keyspace, write.key, write.level, at);
  if (!plan) return plan.error();
  plan_ = std::move(*plan);
  const membership::KeyspaceRecord& keyspace = *view.keyspace(write.keyspace);
  const bool adds_dc = is_local_level(write.level) && serves_local_levels(view, keyspace, at) &&
                       !is_sole_home(view, keyspace, at);
  const bool is_raised =
      write.level.kind == Level::Kind::Any || !(plan_.implies_quorum() || adds_dc);
  if (is_raised) write.level = kSerial;
  round_trip_ = is_raised ? Duration{} : parts_.slow_owners.round_trip(plan_);
  if (!is_raised && (!plan_.dcs || plan_.refusal)) return std::nullopt;
  plan = plan_replicas(view, write.keyspace, write.key, kSerial);
  if (!plan) return plan.error();
  plan_ = std::move(*plan);
  round_trip_ = std::max(round_trip_, parts_.slow_owners.round_trip(plan_));
  return std::nullopt;
}

void LeaderCall::plan_and_ask() {
  const auto view = parts_.world.view();
  if (view == nullptr) return finish(SerialReply::failure(not_ready()));
  if (request_->kind >= SerialRequest::Kind::Write && parts_.world.accepts_writes &&
      !parts_.world.accepts_writes())
    return finish(
        SerialReply::failure({ErrorCode::NotReady, "this node takes no writes now", 1000}));
  if (auto error = make_plan(*view)) return finish(SerialReply::failure(*error));
  if (auto refusal = plan_.refusal) {
    refusal->message.insert(0, plan_.dcs
                                   ? "the keyspace's home decides serial operations: "
                                   : "a serial operation needs a majority of the key's replicas: ");
    return finish(SerialReply::failure(*refusal));
  }
  unasked_ = leading_order(plan_, pass_on_);
  std::ranges::reverse(unasked_);
  if (unasked_.empty())
    return finish(SerialReply::failure({ErrorCode::WrongRing, "this node does not own the key"}));
  ask_next();
}

void LeaderCall::ask_next() {
  const PlannedOwner& to = plan_.owners[unasked_.back()];
  unasked_.pop_back();
  if (own_ || forwarded_ > 0) request_->is_retry = true;
  const std::size_t row = trace_.sent(to.node, to.peer.address, to.self ? "lead" : "pass on");
  if (to.self) {
    auto done = [this, row](SerialReply&& answer) {
      withdraw_own();
      on_answer(row, std::move(answer));
    };
    own_ = std::make_shared<Pending>(Pending{request_, done, {parts_.world.loop, trace_.on()}});
    own_row_ = row;
    parts_.leader->submit(plan_.key, own_);
  } else {
    ++forwarded_;
    parts_.peers.ask_leader(to, plan_, *request_,
                            alive_.guard([this, row](Result<SerialReply>&& answer) {
                              --forwarded_;
                              if (answer) return on_answer(row, std::move(*answer));
                              SerialReply failure = SerialReply::failure(answer.error());
                              if (!was_never_begun(answer.error().code))
                                failure.outcome = Outcome::Unknown;
                              on_answer(row, std::move(failure));
                            }));
  }
  if (unasked_.empty()) return next_timer_.cancel();
  // A client that retries here has most likely waited for that leader already.
  const int divisor = is_clients_retry_ && !to.self ? 2 : 1;
  Duration pause = parts_.world.options.replica_timeout() / divisor + 2 * round_trip_;
  // Among several homes the forward and both rounds cross the WAN, and a round does so twice if
  // the records differ. A second leader in that time would only preempt the first.
  if (plan_.dcs && plan_.dcs->group.required_dcs > 1) pause = std::max(pause, 5 * round_trip_);
  next_timer_.after(pause, [this] { ask_next(); });
}

void LeaderCall::on_answer(std::size_t row, SerialReply&& answer) {
  trace_.answered(row, answer.error ? Status(*answer.error) : Status(Done{}));
  trace_.include(row, answer.trace, answer.stall);
  if (answer.outcome == Outcome::Unknown) may_be_proposed_ = request_->is_retry = true;
  if (answer.is_decided || !answer.error || pass_on_ == PassOn::No)
    return finish(std::move(answer));
  if (own_ || forwarded_ > 0) return;

  const Error& error = *answer.error;
  if (answer.needs_later_time && is_dated_here_ && !request_->is_retry) {
    is_dated_here_ = false;
    request_->first_sent = answer.now;
    return next_timer_.after({}, [this] { plan_and_ask(); });
  }
  const bool lacks_clocks = error.code == ErrorCode::ClockSkew && !has_wrong_send_time(error);
  const Instant wait_until = unasked_.empty() ? request_->write.deadline : half_time_;
  if (error.code == ErrorCode::WrongRing ||
      (lacks_clocks &&
       may_pause_for_clocks(clock_pauses_++, wait_until - parts_.world.loop.now()))) {
    return next_timer_.after(lacks_clocks ? kClockPause : kWrongRingPause,
                             [this] { plan_and_ask(); });
  }
  // What one owner sheds must not become the load of the others.
  const bool others_say_the_same = is_final(error.code) || error.code == ErrorCode::Overloaded ||
                                   (answer.now.millis != 0 && !lacks_clocks);
  if (others_say_the_same || unasked_.empty()) return finish(std::move(answer));
  ask_next();
}

void LeaderCall::withdraw_own() {
  if (!own_) return;
  may_be_proposed_ = may_be_proposed_ || own_->was_proposed;
  std::exchange(own_, nullptr)->done = nullptr;
}

// The request may stay in its key's queue for a while, but no round looks into it any more.
std::optional<Error> LeaderCall::give_up_own() {
  if (!own_) return std::nullopt;
  trace_.include(own_row_, {}, own_->trace.stall());
  withdraw_own();
  if (request_->bytes() > Throttles::kUncountedBytes) {
    request_->commands.clear();
    request_->plain = {};
    request_->write.value.reset();
  }
  return parts_.leader->withdraw(plan_.key);
}

void LeaderCall::finish(SerialReply&& reply) {
  give_up_own();
  alive_.reset();
  deadline_timer_.cancel();
  next_timer_.cancel();
  if (reply.error) {
    Error& error = *reply.error;
    if (error.code == ErrorCode::ClockSkew) error = parts_.world.time.explain(error);
    const bool may_be_applied = !reply.is_decided && (may_be_proposed_ || forwarded_ > 0);
    if (request_->kind == SerialRequest::Kind::Read) {
      if (std::exchange(reply.outcome, Outcome::NotWritten) == Outcome::Unknown)
        error.code = ErrorCode::Unavailable;
    } else if (may_be_applied && error.code != ErrorCode::Unknown) {
      reply.outcome = Outcome::Unknown;
      error = unknown_after(error, "; it was sent and may take effect later");
    }
    if (error.code == ErrorCode::Unreachable) error.code = ErrorCode::Unavailable;
  }
  if (reply.replicas.empty()) {
    reply.required = plan_.required;
    reply.replicas = blank_receipt(
        plan_, reply.outcome == Outcome::Unknown ? ReplicaState::NoAnswer : ReplicaState::Failed);
  }
  reply.level = request_->write.level;
  trace_.fill(reply);
  reply_and_end(reply_, std::move(reply), alive_, [this] { ended_(); });
}

}  // namespace parley::replication
