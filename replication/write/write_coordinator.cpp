#include "replication/write/write_coordinator.h"

#include <algorithm>

#include "base/final_error.h"
#include "base/send_time.h"
#include "replication/version/context_token.h"
#include "replication/version/write_context.h"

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
  if (view == nullptr) return refuse(not_ready());
  if (auto error = inadmissible(*view)) return refuse(std::move(*error));
  write_.view = view;
  // A touch needs the value, so no hint can stand in for a replica.
  if (write_.request.touch != Touch::No && write_.request.level.kind == Level::Kind::Any) {
    write_.request.level.kind = Level::Kind::One;
  }
  take_send_time();
  if (write_.request.op.is_nil()) write_.request.op = parts_.random.id<OpId>();
  if (write_.request.level.kind == Level::Kind::Serial || write_.request.is_serial)
    return ask_leader();
  choose_way();
}

void WriteOperation::take_send_time() {
  RetryAge& age = write_.request.retry_age;
  if (write_.request.touch != Touch::No) return age.reset();
  write_.first_sent = sent_ = write_.request.sent;
  may_be_misdated_ = !age && sent_ && parts_.world.loop.now() - *sent_ > kSendTimeTolerance;
  if (!age) return;
  write_.first_sent = sent_.value_or(parts_.world.loop.now()) - *age;
  if (!logs_retries(*write_.view)) age.reset();
}

std::optional<Error> WriteOperation::inadmissible(const membership::View& view) {
  if (auto error = write_trouble(parts_.world.options, write_.request)) return error;
  if (auto error = partition_trouble(view, write_.request.keyspace, write_.request.key))
    return error;
  if (write_.request.type != ValueType::String) {
    if (auto error = lack_of_layout(view)) return error;
  }
  if (write_.request.context) {
    auto seen = open_context(view.cluster_key, write_.request.keyspace, write_.request.key,
                             *write_.request.context);
    if (!seen) return seen.error();
    write_.seen = std::move(*seen);
  }
  if (parts_.world.accepts_writes && !parts_.world.accepts_writes()) {
    return Error{ErrorCode::NotReady, "this node takes no writes now", 1000};
  }
  return write_.request.uses_expiry() ? inadmissible_expiry(view) : std::nullopt;
}

std::optional<Error> WriteOperation::inadmissible_expiry(const membership::View& view) const {
  if (write_.request.is_delete()) return invalid("a delete takes no expiry");
  if (const Status valid = check_expiry(write_.request.expiry); !valid) return valid.error();
  const auto older = view.lacking(membership::Feature::Expiry);
  if (older.empty()) return std::nullopt;
  return Error{ErrorCode::Unsupported,
               "the node at " + to_text(older.front()->record.peer()) +
                   " runs a version in which values cannot expire: upgrade or remove it first"};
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

void WriteOperation::choose_way() {
  const auto view = parts_.world.view();
  if (view == nullptr) return refuse(not_ready());
  auto plan =
      plan_replicas(*view, write_.request.keyspace, write_.request.key, write_.request.level);
  if (!plan) return refuse(plan.error());
  plan_ = std::move(*plan);
  parts_.replica.expect(plan_.key.token);
  if (plan_.refusal) return refuse(*plan_.refusal, true);
  // At `any`, this node may have to date the write in a hint.
  if (plan_.level.kind == Level::Kind::Any && waits_at_clock_gate()) return;
  const bool can_mint = plan_.counts_self() && !own_trouble_;
  // It tries that once: the next plan has it mint.
  is_lagging_ = can_mint && !has_lagged_ && lags_here();
  if (can_mint && !is_lagging_) return mint_here();
  if (is_lagging_) {
    has_lagged_ = true;
    parts_.metrics.slow_passes.add();
  }
  if (pass_on_ == PassOn::No) {
    return refuse({ErrorCode::WrongRing, "this node does not own the key"});
  }
  pass_around();
}

bool WriteOperation::lags_here() const {
  return pass_on_ == PassOn::Yes && write_.request.durability == storage::Durability::Fsync &&
         parts_.slow_owners.lags_here(plan_, parts_.world.loop.now());
}

void WriteOperation::mint_here() {
  deadline_timer_.cancel();
  hedge_timer_.cancel();
  if (waits_for_clocks()) return;
  if (write_.request.touch != Touch::No && !touch_) return read_for_touch();
  mark_retry();
  owner_write_.emplace(
      parts_, write_, plan_, alive_,
      OwnerWrite::Events{[this](WriteReply&& reply) { on_owner_reply(std::move(reply)); },
                         [this](Error error) { on_declined(std::move(error)); },
                         [this] {
                           owner_has_ended_ = true;
                           if (finished_) ended_();
                         }});
  if (touch_ && touch_->step == TouchDecision::Step::Store) {
    return owner_write_->start_with(std::exchange(touch_->set, {}).encode());
  }
  owner_write_->start();
}

bool WriteOperation::waits_at_clock_gate() {
  return needs_clock_gate(plan_, write_.request) &&
         clock_gate_.holds(
             parts_.world, ClockGate::terms_of(plan_, write_.request, pass_on_ == PassOn::No),
             alive_, [this] { choose_way(); },
             [this](Error error) { refuse(std::move(error), true); });
}

bool WriteOperation::waits_for_clocks() {
  if (waits_at_clock_gate()) return true;
  if (!write_.request.uses_expiry()) return false;
  if (is_usable(parts_.world.cluster_time(), plan_, write_.request)) return false;
  if (!clock_wait_.pauses_again(parts_.world.loop.now(), write_.request.deadline)) return false;
  ring_timer_.after(ClockWait::kPause, [this] { choose_way(); });
  return true;
}

void WriteOperation::read_for_touch() {
  const WriteRequest& request = write_.request;
  if (auto trouble = stamp_trouble(parts_.world, plan_, request)) return on_declined(*trouble);
  const std::size_t row = write_.trace.sent(plan_.self_node, plan_.self_address, "read");
  touch_read_ = std::make_unique<ReadOperation>(
      parts_, ReadRequest{request.keyspace, request.key, request.level, request.deadline}, false,
      [this, row](ReadReply&& read) {
        write_.trace.answered(row, read.error ? Status(*read.error) : Status(Done{}));
        write_.trace.include(row, {}, read.stall);
        on_touch_read(std::move(read));
      },
      [] {});
  touch_read_->start();
}

void WriteOperation::on_touch_read(ReadReply&& read) {
  const WriteRequest& request = write_.request;
  if (read.error) {
    read.error->message.insert(0, "not written, as the read before it failed: ");
    return refuse(std::move(*read.error), true);
  }
  if (parts_.world.loop.now() >= request.deadline) {
    return refuse({ErrorCode::Unavailable, "not written: the read before it left no time"}, true);
  }
  if (read.is_serial) return ask_leader();
  // The clock may have jumped during the read.
  if (auto trouble = stamp_trouble(parts_.world, plan_, request)) return on_declined(*trouble);
  touch_ = std::make_unique<TouchDecision>(decide_touch(touch_read_->merged(), request.touch,
                                                        request.expiry, parts_.world.loop.wall(),
                                                        parts_.world.rpc.fence().numbers().mark));
  const bool stays_as_it_is =
      request.expiry.is_never() && !touch_->found.had_expiry && plan_.is_majority();
  if (touch_->step == TouchDecision::Step::Nothing || stays_as_it_is) {
    WriteReply reply;
    reply.outcome = Outcome::Ok;
    reply.level = request.level;
    reply.required = read.required;
    return finish(std::move(reply));
  }
  write_.seen = {context_of_read(touch_->set), touch_->set.stamp()};
  choose_way();  // the ring may have changed
}

void WriteOperation::on_owner_reply(WriteReply&& reply) {
  const Bytes* set = owner_write_ ? owner_write_->set_for_leader() : nullptr;
  if (set == nullptr || reply.outcome != Outcome::Ok) return finish(std::move(reply));
  ask_leader(std::move(*VersionSet::decode(*set)), std::move(reply));
}

void WriteOperation::ask_leader(VersionSet plain, std::optional<WriteReply> stored) {
  if (auto refusal = stored ? std::nullopt : refusal_of_local_write(parts_.world, write_.request))
    return refuse(std::move(*refusal), true);
  mark_retry();
  SerialRequest serial{SerialRequest::Kind::Write, write_.request, std::move(plain)};
  // A touch is done again, since the leader may have replaced the value and kept its expiry.
  if (stored && !(touch_ && touch_->step == TouchDecision::Step::Store)) {
    serial.kind = SerialRequest::Kind::Absorb;
    serial.write.value.reset();
  }
  const std::size_t row = write_.trace.sent(
      write_.view->self, write_.view->find(write_.view->self)->record.address, "serial");
  auto then = [this, row, stored = std::move(stored)](SerialReply&& reply) mutable {
    write_.trace.answered(row, reply.error ? Status(*reply.error) : Status(Done{}));
    write_.trace.include(row, reply.trace, reply.stall);
    if (!stored) return finish(std::move(reply));
    if (reply.error) {
      stored->outcome = Outcome::Unknown;
      stored->error = Error{ErrorCode::Unknown, reply.error->message};
    }
    if (!reply.version.empty())
      std::tie(stored->version, stored->context) = std::tie(reply.version, reply.context);
    if (reply.touched) reply.touched->had_expiry |= touch_->found.had_expiry;
    stored->touched = std::move(reply.touched);
    finish(std::move(*stored));
  };
  leader_call_ =
      std::make_unique<LeaderCall>(parts_, std::move(serial), PassOn::Yes, std::move(then));
  leader_call_->start();
}

void WriteOperation::pass_around() {
  deadline_timer_.at(write_.request.deadline, [this] { on_deadline(); });
  auto order = parts_.slow_owners.minting_order(plan_, parts_.world.loop.now());
  // The hints of `any` need time too, if the other centres are silent.
  if (plan_.level.kind == Level::Kind::Any && plan_.crosses_wan() && order.size() > 2)
    order.resize(2);
  const auto uncounted = std::ranges::count(plan_.owners, false, &PlannedOwner::counts);
  ledger_.plan(std::move(order), static_cast<std::size_t>(uncounted));
  after_pass();
}

// Nothing was written here: what any minter would say is the answer, else another owner may take
// it, which then keeps this one's copy or hint.
void WriteOperation::on_declined(Error error) {
  own_trouble_ = std::move(error);
  if (own_trouble_->code == ErrorCode::SerialKey) return ask_leader();
  const bool final = pass_on_ == PassOn::No || !is_own_trouble(own_trouble_->code);
  if (final) return refuse(*own_trouble_, true);
  pass_around();
}

// Called before each attempt.
void WriteOperation::mark_retry() {
  if (!write_.first_sent) return;
  const Instant first_sent = *write_.first_sent;
  const bool follows_another = ledger_.maybe_sent() || ledger_.outstanding() > 0;
  if (write_.request.retry_age || (follows_another && logs_retries(*write_.view)))
    write_.request.retry_age = parts_.world.loop.now() - first_sent;
}

void WriteOperation::pass_to_next() {
  mark_retry();
  const auto owner = ledger_.next();
  PARLEY_CHECK(owner.has_value());
  const bool stamps = plan_.conflict_rule == membership::ConflictRule::LastWriterWins;
  stamps&& write_.request.retry_age ? compare_clocks_with(*owner) : pass_to(*owner);
  if (is_for_one_owner()) return;
  // The forward may cross the WAN, and then the copies.
  const Duration wan = (plan_.required > 1 ? 2 : 1) * parts_.slow_owners.round_trip(plan_);
  hedge_timer_.after(parts_.world.options.pass_hedge() + wan, [this] {
    if (ledger_.can_hedge()) return pass_to_next();
    // All owners are silent: at `any` the hints begin, and whichever is durable first answers.
    if (plan_.level.kind == Level::Kind::Any) write_hints();
  });
}

// A touch that comes late changes a later value. A retry that this node made of a misdated attempt
// would confirm its date, so that is left to the sender.
bool WriteOperation::is_for_one_owner() const {
  return write_.request.touch != Touch::No ||
         (may_be_misdated_ && plan_.conflict_rule == membership::ConflictRule::LastWriterWins);
}

void WriteOperation::compare_clocks_with(std::size_t owner) {
  auto then = [this, owner](const Status& heard) {
    if (finished_) return;
    if (!heard && heard.error().code != ErrorCode::Unsupported)
      return on_passed(owner, true, Error{ErrorCode::Unreachable, heard.error().message});
    mark_retry();
    pass_to(owner);
  };
  parts_.peers.compare_clocks(plan_.owners[owner], plan_, write_.request.deadline,
                              alive_.guard(then));
}

void WriteOperation::pass_to(std::size_t owner) {
  const PlannedOwner& to = plan_.owners[owner];
  const std::size_t row = write_.trace.sent(to.node, to.peer.address, "pass on");
  if (!write_.first_sent) write_.first_sent = parts_.world.loop.now();
  const Instant sent = *write_.first_sent + write_.request.retry_age.value_or(Duration{});
  write_.request.sent = sent;
  auto then = [this, row, owner, sent,
               is_retry = write_.request.retry_age.has_value()](Result<WriteReply>&& answer) {
    if (finished_) return;
    write_.trace.answered(row, answer);
    if (answer) write_.trace.include(row, answer->trace, answer->stall);
    // A further attempt might find this one, and be acknowledged with its stamp.
    if (answer && answer->outcome != Outcome::NotWritten &&
        is_misdated(answer->age_ms, parts_.world.loop.now() - sent))
      return refuse(misdated_write(), true);
    if (answer) answer->age_ms = 0;
    on_passed(owner, is_retry, std::move(answer));
  };
  parts_.peers.coordinate_put(to, plan_, write_.request, write_.request.deadline,
                              alive_.guard(std::move(then)));
}

void WriteOperation::on_passed(std::size_t owner, bool is_retry, Result<WriteReply>&& answer) {
  if (answer && answer->outcome == Outcome::Ok && !is_retry && write_.request.retry_age) {
    first_ok_ = std::make_unique<WriteReply>(std::move(*answer));
    mark_retry();
    return pass_to(owner);  // for the ledger, this owner has yet to answer
  }
  if (answer) {
    ledger_.answered(*answer);
  } else {
    ledger_.failed(answer.error());
  }
  if (is_for_one_owner() && ledger_.maybe_sent()) {
    return answer ? finish(std::move(*answer)) : refuse(answer.error(), true);
  }
  after_pass();
}

void WriteOperation::after_pass() {
  const PassLedger::Step step = ledger_.step();
  const bool is_over = step == PassLedger::Step::Give || step == PassLedger::Step::NobodyReached;
  if (is_over && std::exchange(is_lagging_, false)) {
    const std::optional<WriteReply>& best = ledger_.best();
    const bool is_refused = !best || best->outcome == Outcome::NotWritten;
    // Slowly is better than not at all. The ring may have changed meanwhile, so it plans anew.
    if (is_refused && !(best && best->error && is_final(best->error->code))) return choose_way();
    if (best->outcome == Outcome::Unknown)
      parts_.slow_owners.passing_failed(parts_.world.loop.now());
  }
  switch (step) {
    case PassLedger::Step::Wait: return;
    case PassLedger::Step::TryNext:
      if (hint_write_ == nullptr) pass_to_next();
      return;
    case PassLedger::Step::TryLater:
      if (hint_write_ == nullptr && !hedge_timer_.pending()) pass_to_next();
      return;
    case PassLedger::Step::Replan:
      if (hint_write_ != nullptr) return;  // it works on the plan that is
      ring_timer_.after(kWrongRingPause, [this] { choose_way(); });
      return;
    case PassLedger::Step::Give:
      if (hint_write_ != nullptr && ledger_.best()->outcome != Outcome::Ok) return;
      return finish(WriteReply(*ledger_.best()));
    case PassLedger::Step::NobodyReached:
      if (plan_.level.kind == Level::Kind::Any) return write_hints();
      if (ledger_.last_error()) return refuse(*ledger_.last_error(), true);
      return refuse(own_trouble_.value_or(Error{ErrorCode::Unavailable, "no owner is up"}), true);
  }
}

void WriteOperation::write_hints() {
  if (hint_write_ != nullptr) return;
  const bool keeps = parts_.world.keeps_hints();
  // No hint comes of a node that leaves, or of a clock that is off: those who were asked may still
  // say yes.
  if (ledger_.outstanding() > 0 && (!keeps || stamp_trouble(parts_.world, plan_, write_.request)))
    return;
  if (!keeps) {
    return refuse({ErrorCode::Unavailable, "no owner is up, and this node leaves the cluster"},
                  true);
  }
  hedge_timer_.cancel();
  ring_timer_.cancel();
  const bool maybe_sent = ledger_.maybe_sent() || ledger_.outstanding() > 0;
  mark_retry();
  hint_write_ = std::make_unique<HintWrite>(parts_, write_, plan_, maybe_sent,
                                            [this](WriteReply reply) { finish(std::move(reply)); });
  hint_write_->start();
}

void WriteOperation::on_deadline() {
  if (finished_) return;
  if (hint_write_ != nullptr) return hint_write_->give_up();
  if (ledger_.best()) return finish(WriteReply(*ledger_.best()));
  refuse({ErrorCode::Unavailable, "no owner of the key answered before the deadline"}, true);
}

void WriteOperation::finish(WriteReply&& reply) {
  if (finished_) return;
  finished_ = true;
  deadline_timer_.cancel();
  hedge_timer_.cancel();
  ring_timer_.cancel();
  const bool maybe_sent = ledger_.maybe_sent() || ledger_.outstanding() > 0;
  if (reply.outcome == Outcome::NotWritten && first_ok_ && !maybe_sent) {
    reply = std::move(*first_ok_);  // all other attempts were refused
  } else if (reply.outcome == Outcome::NotWritten && maybe_sent) {
    reply.outcome = Outcome::Unknown;
    reply.error =
        Error{ErrorCode::Unknown, (reply.error ? reply.error->message : std::string("no answer")) +
                                      "; it was sent and may appear later"};
    for (ReplicaReceipt& replica : reply.replicas) {
      if (replica.state == ReplicaState::Failed) replica.state = ReplicaState::NoAnswer;
    }
  } else if (reply.outcome == Outcome::NotWritten && reply.error &&
             reply.error->code == ErrorCode::Unreachable) {
    reply.error->code = ErrorCode::Unavailable;
  }
  // A retry that this node has both made and minted has no other sender to judge its stamp.
  if (reply.age_ms != 0 && maybe_sent && !leader_call_ && write_.first_sent &&
      is_misdated(reply.age_ms, parts_.world.loop.now() - *write_.first_sent -
                                    write_.request.retry_age.value_or(Duration{}))) {
    reply.outcome = Outcome::Unknown;
    reply.error = misdated_write();
    reply.replicas.clear();
  }
  if (touch_ && !reply.touched) reply.touched = std::move(touch_->found);
  const bool went_by_age = plan_.conflict_rule == membership::ConflictRule::LastWriterWins ||
                           reply.outcome == Outcome::NotWritten;
  const Instant now = parts_.world.loop.now();  // rounding may have put `sent_` after it
  const Duration age = sent_ && went_by_age ? now - std::min(*sent_, now) : Duration{};
  reply.age_ms = std::max(reply.age_ms, static_cast<std::uint32_t>(to_millis(age)));
  if (reply.age_ms <= to_millis(kSendTimeTolerance)) reply.age_ms = 0;
  write_.trace.fill(reply);
  reply_and_end(reply_, std::move(reply), alive_, [this] {
    // An OwnerWrite that minted goes on until every owner has the write or a hint, and ends by
    // itself.
    if (!owner_write_ || own_trouble_ || owner_has_ended_) ended_();
  });
}

}  // namespace parley::replication
