#include "replication/write/write_coordinator.h"

#include <algorithm>

#include "base/at_least_rules.h"
#include "base/plain_op.h"
#include "base/send_time.h"
#include "replication/read/satisfies.h"
#include "replication/version/context_token.h"
#include "replication/version/crdt.h"
#include "replication/version/write_context.h"
#include "replication/write/examined_context.h"

namespace parley::replication {

WriteOperation::WriteOperation(Coordination& parts, WriteRequest&& request, PassOn pass_on,
                               std::function<void(WriteReply&&)> reply, std::function<void()> ended)
    : parts_(parts),
      write_(std::move(request), parts.world.loop),
      pass_on_(pass_on),
      reply_(std::move(reply)),
      ended_(std::move(ended)),
      deadline_timer_(parts.world.loop),
      hedge_timer_(parts.world.loop),
      ring_timer_(parts.world.loop) {}

void WriteOperation::start() {
  const auto view = parts_.world.view();
  if (view == nullptr) return refuse(not_ready(), false);
  if (auto error = inadmissible(*view)) return refuse(std::move(*error), false);
  write_.view = view;
  WriteRequest& request = write_.request;
  // A touch needs the value, so no hint can stand in for a replica.
  if (request.touch != Touch::No && request.level.kind == Level::Kind::Any)
    request.level.kind = Level::Kind::One;
  write_.dates.on_admitted(request, parts_.world.loop.now());
  request.retry_age = write_.dates.retry_age();
  if (request.op.is_nil()) {
    request.op = parts_.random.id<OpId>();
    request.is_op_drawn = true;
    if (request.replaces_all && request.value)
      request.op = make_plain_op(*request.value, request.op);
  }
  const bool is_serial = request.level.kind == Level::Kind::Serial || request.is_serial;
  perform(machine_.on_admitted(is_serial, request.retry_age.has_value()));
}

void WriteOperation::perform(RouteMachine::Effect effect) {
  using Effect = RouteMachine::Effect;
  switch (effect) {
    case Effect::None: return;
    case Effect::Plan: return plan();
    case Effect::Pause:
      return ring_timer_.after(kWrongRingPause, [this] { perform(machine_.on_resumed()); });
    case Effect::AskTime: return ask_time();
    case Effect::Read: return read_for_touch();
    case Effect::Write: return write_here();
    case Effect::AskLeader: return ask_leader();
    case Effect::ListOwners: return list_owners();
    case Effect::Forward: return forward(machine_.owner());
    case Effect::Repeat: return pass_to(machine_.owner());
    case Effect::CheckHints: return check_hints();
    case Effect::WriteHints: return write_hints();
    case Effect::StopHints: return hint_write_->give_up();
    case Effect::GiveUpLag:
      parts_.slow_owners.passing_failed(parts_.world.loop.now());
      [[fallthrough]];
    case Effect::Give: return finish(WriteReply(machine_.best()));
    case Effect::Refuse: return refuse(machine_.error());
    case Effect::End: return ended_();
  }
}

std::optional<Error> WriteOperation::inadmissible(const membership::View& view) {
  const WriteRequest& request = write_.request;
  if (auto error = write_trouble(parts_.world.options, request)) return error;
  if (auto error = partition_trouble(view, request.keyspace, request.key)) return error;
  if (request.context) {
    auto seen = open_context(view.cluster_key, request.keyspace, request.key, *request.context);
    if (!seen) return seen.error();
    write_.seen = std::move(*seen);
  }
  if (request.at_least) {
    if (const Status valid = follow_session(view); !valid) return valid.error();
  }
  if (parts_.world.accepts_writes && !parts_.world.accepts_writes()) {
    return Error{ErrorCode::NotReady, "this node takes no writes now", 1000};
  }
  if (!request.uses_expiry()) return std::nullopt;
  if (request.is_delete()) return invalid("a delete takes no expiry");
  if (const Status valid = check_expiry(request.expiry); !valid) return valid.error();
  return std::nullopt;
}

// Where the last writer wins, the context gets the stamp of the latest token, so that a slow clock
// cannot put this write before it. It gets no dots, or a repeat would pass for a new write. With
// siblings, a token replaces nothing, since nobody may have merged them.
Status WriteOperation::follow_session(const membership::View& view) {
  WriteRequest& request = write_.request;
  auto tokens =
      open_at_least(view.cluster_key, request.keyspace, request.key, request.at_least->tokens);
  if (!tokens) return tokens.error();
  const auto latest = std::ranges::max_element(*tokens, {}, &CausalContext::stamp);
  if (request.touch != Touch::No || latest == tokens->end() || latest->stamp <= write_.seen.stamp)
    return Done{};
  const auto* keyspace = view.keyspace(request.keyspace);
  if (keyspace == nullptr || keyspace->conflict_rule == membership::ConflictRule::Siblings)
    return Done{};
  write_.seen.stamp = latest->stamp;
  request.context = seal_context(view.cluster_key, request.keyspace, request.key, write_.seen);
  return Done{};
}

void WriteOperation::refuse(Error error, bool with_receipt) {
  WriteReply reply;
  reply.error = std::move(error);
  reply.level = write_.request.level;
  if (with_receipt) {
    reply.required = plan_.required;
    reply.replicas = blank_receipt(plan_, ReplicaState::Failed);
  }
  finish(std::move(reply));
}

void WriteOperation::plan() {
  const WriteRequest& request = write_.request;
  const auto view = parts_.world.view();
  if (view == nullptr) return refuse(not_ready(), false);
  if (plan_.owners.empty() || view != write_.view) {  // the same view gives the same plan
    auto planned = plan_replicas(*view, request.keyspace, request.key, request.level);
    if (!planned) return refuse(planned.error(), false);
    plan_ = std::move(*planned);
    write_.dates.on_planned(plan_.conflict_rule == membership::ConflictRule::LastWriterWins);
  }
  parts_.replica.expect(plan_.key.token);
  if (plan_.refusal) return refuse(*plan_.refusal);
  const bool lags = pass_on_ == PassOn::Yes && plan_.counts_self() &&
                    request.durability == storage::Durability::Fsync &&
                    parts_.slow_owners.lags_here(plan_, parts_.world.loop.now());
  const bool is_dated = needs_time(plan_, request);
  deferred_.reset();
  if (is_dated && plan_.counts_self() && !checks_first(plan_, request, machine_.follows_attempt()))
    deferred_ = parts_.world.time.defer_check(plan_);
  perform(machine_.on_planned({.is_owner = plan_.counts_self(),
                               .lags = lags,
                               .hint_counts = plan_.level.kind == Level::Kind::Any,
                               .needs_time = is_dated && !deferred_,
                               .needs_read = request.touch != Touch::No && !touch_}));
}

TimeNeed WriteOperation::time_need() const {
  TimeNeed need =
      need_of_write(plan_, write_.request, pass_on_ == PassOn::No, machine_.follows_attempt());
  need.deferred = deferred_;
  return need;
}

void WriteOperation::ask_time() {
  check_begun_ = parts_.world.loop.now();
  parts_.world.time.ask(time_need(), alive_, [this](const Result<Time>& time) {
    time ? perform(machine_.on_resumed()) : refuse(time.error());
  });
}

void WriteOperation::check_hints() {
  const ReplicationWorld& world = parts_.world;
  const TimeNeed need = needs_time(plan_, write_.request) ? time_need() : TimeNeed{};
  // This check needs no answer, so it fails only at the deadline, which has its own timer.
  world.time.ask(need, alive_, [this, &world](const Result<Time>& time) {
    if (!time) return;
    perform(machine_.on_hints_checked(world.keeps_hints(),
                                      world.time.to_write(plan_, write_.request).ok()));
  });
}

void WriteOperation::write_here() {
  date_attempt();
  owner_write_.emplace(
      parts_, write_, plan_, alive_,
      OwnerWrite::Events{[this](WriteReply&& reply) { on_owner_reply(std::move(reply)); },
                         [this](Error error) { perform(machine_.on_declined(std::move(error))); },
                         [this] { perform(machine_.on_origin_ended()); }});
  if (!touch_ || touch_->step != TouchDecision::Step::Store) return owner_write_->start();
  owner_write_->start_with(std::exchange(touch_->set, {}).encode());
}

void WriteOperation::read_for_touch() {
  const WriteRequest& request = write_.request;
  const Result<WriteTime> time = parts_.world.time.to_write(plan_, request);
  if (!time) return perform(machine_.on_declined(time.error()));
  const std::size_t row = write_.trace.sent(plan_.self_node, plan_.self_address, "read");
  ReadRequest first{request.keyspace, request.key, request.level, request.deadline};
  first.at_least = request.at_least;
  first.is_before_write = true;
  if (!plan_.is_majority() && plan_.conflict_rule == membership::ConflictRule::Siblings) {
    const bool deletes = has_passed(expiry_time(request.expiry, time->now()), time->now());
    first.scope = deletes ? ReadScope::AllLive : ReadScope::AllLiveIfAbsent;
  }
  touch_read_ = std::make_unique<ReadOperation>(
      parts_, std::move(first), false,
      [this, row](ReadReply&& read) {
        write_.trace.answered(row, read.error ? Status(*read.error) : Status(Done{}));
        write_.trace.include(row, {}, read.stall);
        deferred_ && !read.error ? check_after(std::move(read)) : on_touch_read(std::move(read));
      },
      [] {});
  touch_read_->start();
}

void WriteOperation::check_after(ReadReply&& read) {
  const auto held = std::make_shared<ReadReply>(std::move(read));
  parts_.world.time.ask(time_need(), alive_, [this, held](const Result<Time>& time) {
    time ? on_touch_read(std::move(*held)) : refuse(time.error());
  });
}

void WriteOperation::on_touch_read(ReadReply&& read, bool has_awaited_majority) {
  const WriteRequest& request = write_.request;
  if (read.error) {
    read.error->message.insert(0, "not written, as the read before it failed: ");
    return refuse(std::move(*read.error));
  }
  if (parts_.world.loop.now() >= request.deadline) {
    return refuse({ErrorCode::Unavailable, "not written: the read before it left no time"});
  }
  mark_ = SessionMark::of(read);
  if (read.is_serial) return perform(machine_.on_met_promise());
  // The clock may have jumped during the read.
  const Result<WriteTime> time = parts_.world.time.to_write(plan_, request);
  if (!time) return perform(machine_.on_declined(time.error()));
  TouchDecision decision = decide_touch(touch_read_->merged(), request.touch, request.expiry, *time,
                                        parts_.world.time.to_touch(plan_, check_begun_));
  if (decision.step == TouchDecision::Step::Refuse) {
    if (has_awaited_majority)
      return perform(machine_.on_declined(parts_.world.time.explain(unconfirmed_shortening())));
    const auto held = std::make_shared<ReadReply>(std::move(read));
    return parts_.world.time.await_majority(
        request.deadline, alive_, [this, held] { on_touch_read(std::move(*held), true); });
  }
  touch_ = std::make_unique<TouchDecision>(std::move(decision));
  const bool stays_as_it_is =
      request.expiry.is_never() && !touch_->found.had_expiry && plan_.is_majority();
  if (touch_->step == TouchDecision::Step::Nothing || stays_as_it_is) {
    WriteReply reply;
    reply.outcome = Outcome::Ok;
    reply.level = request.level;
    reply.required = read.required;
    return finish(std::move(reply));
  }
  write_.seen = {whole_context(touch_->set), touch_->set.stamp()};
  if (touch_->step == TouchDecision::Step::Delete) {
    write_.seen.cleared =
        cleared_by_replacing(touch_read_->merged(), parts_.world.rpc.fence().numbers().horizon);
  }
  perform(machine_.on_resumed());
}

void WriteOperation::on_owner_reply(WriteReply&& reply) {
  if (!deferred_ || reply.outcome != Outcome::Ok) return on_dated(std::move(reply));
  const auto held = std::make_shared<WriteReply>(std::move(reply));
  parts_.world.time.check_date(time_need(), alive_, [this, held](const Status& dated) {
    if (!dated) mark_unknown(*held, dated.error());
    on_dated(std::move(*held));
  });
}

void WriteOperation::on_dated(WriteReply&& reply) {
  if (owner_write_->set_for_leader() == nullptr || reply.outcome != Outcome::Ok)
    return finish(std::move(reply));
  stored_ = std::make_unique<WriteReply>(std::move(reply));
  perform(machine_.on_met_promise());
}

void WriteOperation::ask_leader() {
  if (auto refusal = stored_ ? std::nullopt : refusal_of_local_write(parts_.world, write_.request))
    return refuse(std::move(*refusal));
  date_attempt();
  SerialRequest serial{SerialRequest::Kind::Write, write_.request};
  if (stored_) serial.plain = std::move(*VersionSet::decode(*owner_write_->set_for_leader()));
  // A touch is done again, since the leader may have replaced the value and kept its expiry.
  if (stored_ && !(touch_ && touch_->step == TouchDecision::Step::Store)) {
    serial.kind = SerialRequest::Kind::Absorb;
    serial.write.value.reset();
  }
  const std::size_t row = write_.trace.sent(
      write_.view->self, write_.view->find(write_.view->self)->record.address, "serial");
  auto then = [this, row](SerialReply&& reply) {
    write_.trace.answered(row, reply.error ? Status(*reply.error) : Status(Done{}));
    write_.trace.include(row, reply.trace, reply.stall);
    if (!stored_) return finish(std::move(reply));
    if (reply.error) mark_unknown(*stored_, *reply.error);
    if (!reply.version.empty())
      std::tie(stored_->version, stored_->context) = std::tie(reply.version, reply.context);
    if (reply.touched) reply.touched->had_expiry |= touch_->found.had_expiry;
    stored_->touched = std::move(reply.touched);
    finish(std::move(*stored_));
  };
  leader_call_ =
      std::make_unique<LeaderCall>(parts_, std::move(serial), PassOn::Yes, std::move(then));
  leader_call_->start();
}

void WriteOperation::list_owners() {
  if (machine_.is_lagging()) parts_.metrics.slow_passes.add();
  deadline_timer_.at(write_.request.deadline, [this] { perform(machine_.on_deadline()); });
  auto order = parts_.slow_owners.minting_order(plan_, parts_.world.loop.now());
  // The hints of `any` need time too, if the other centres are silent.
  if (plan_.level.kind == Level::Kind::Any && plan_.crosses_wan() && order.size() > 2)
    order.resize(2);
  const auto uncounted = std::ranges::count(plan_.owners, false, &PlannedOwner::counts);
  perform(machine_.on_owners({std::move(order), static_cast<std::size_t>(uncounted),
                              write_.dates.allows_only_one_attempt()}));
}

void WriteOperation::date_attempt() {
  if (!machine_.is_retry()) return;
  write_.dates.on_retry(parts_.world.loop.now());
  write_.request.retry_age = write_.dates.retry_age();
}

void WriteOperation::forward(std::size_t owner) {
  date_attempt();
  write_.dates.needs_clock_comparison() ? compare_clocks_with(owner) : pass_to(owner);
  // The forward may cross the WAN, and then the copies.
  const Duration wan = (plan_.required > 1 ? 2 : 1) * parts_.slow_owners.round_trip(plan_);
  hedge_timer_.after(parts_.world.options.forward_hedge() + wan,
                     [this] { perform(machine_.on_hedge()); });
}

void WriteOperation::compare_clocks_with(std::size_t owner) {
  auto then = [this, owner](const Status& heard) {
    if (machine_.has_replied()) return;
    if (heard) return pass_to(owner);
    perform(machine_.on_answer(owner, true, Error{ErrorCode::Unreachable, heard.error().message}));
  };
  parts_.peers.compare_clocks(plan_.owners[owner], plan_, write_.request.deadline,
                              alive_.guard(then));
}

void WriteOperation::pass_to(std::size_t owner) {
  if (write_.request.touch == Touch::No || !demands_state(write_.request.at_least))
    return send_to(owner);
  auto then = [this, owner](const Result<SessionMark>& mark) {
    if (machine_.has_replied()) return;
    if (mark) {
      mark_ = *mark;
      return send_to(owner);
    }
    const ErrorCode code = mark.error().code;
    if (code == ErrorCode::Unreachable || code == ErrorCode::WrongRing)
      return perform(machine_.on_answer(owner, true, mark.error()));
    WriteReply refusal;
    refusal.error = mark.error();
    refusal.level = write_.request.level;
    perform(machine_.on_answer(owner, true, std::move(refusal)));
  };
  catch_ups_.emplace_front(parts_, write_.request, plan_, owner, std::move(then));
}

void WriteOperation::send_to(std::size_t owner) {
  const PlannedOwner& to = plan_.owners[owner];
  const std::size_t row = write_.trace.sent(to.node, to.peer.address, "pass on");
  date_attempt();
  const Instant sent = write_.dates.on_forward(parts_.world.loop.now());
  write_.request.sent = sent;
  auto then = [this, row, owner, sent,
               is_retry = machine_.is_retry()](Result<WriteReply>&& answer) {
    write_.trace.answered(row, answer);
    if (answer) write_.trace.include(row, answer->trace, answer->stall);
    if (answer && !AttemptDates::on_answer(*answer, sent, parts_.world.loop.now()))
      return refuse(misdated_write());
    perform(machine_.on_answer(owner, is_retry, std::move(answer)));
  };
  parts_.peers.coordinate_put(to, plan_, write_.request, write_.request.deadline,
                              alive_.guard(std::move(then)));
}

void WriteOperation::write_hints() {
  date_attempt();
  hint_write_ = std::make_unique<HintWrite>(parts_, write_, plan_,
                                            [this](WriteReply reply) { finish(std::move(reply)); });
  hint_write_->start();
}

void WriteOperation::finish(WriteReply&& reply) {
  if (!machine_.on_reply(reply)) return;
  write_.dates.on_reply(reply, machine_.may_have_arrived() && !leader_call_,
                        parts_.world.loop.now());
  if (touch_ && !reply.touched) reply.touched = std::move(touch_->found);
  if (write_.request.touch != Touch::No && !reply.error && reply.version.empty()) {
    if (!tells_examined(write_.request, pass_on_)) {
      reply.context.clear();
    } else if (touch_) {
      reply.context = examined_context(*write_.view, write_.request, touch_read_->merged(),
                                       parts_.world.rpc.fence().numbers().horizon);
    }
  }
  if (mark_.is_degraded && !reply.error) mark_.add_to(reply);
  write_.trace.fill(reply);
  reply_and_end(reply_, std::move(reply), alive_, [this] { perform(machine_.on_replied()); });
}

}  // namespace parley::replication
