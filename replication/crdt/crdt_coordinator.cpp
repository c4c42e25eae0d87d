#include "replication/crdt/crdt_coordinator.h"

#include "base/alternative.h"
#include "base/at_least_rules.h"
#include "replication/serial/leader.h"
#include "replication/write/examined_context.h"
#include "replication/write/relay.h"
#include "replication/write/route_machine.h"

namespace parley::replication {
namespace {

bool has_remote_owner(const ReplicaPlan& plan) {
  return std::ranges::any_of(plan.owners, &PlannedOwner::is_remote);
}

// `owners` are among those that count, so no wider read waits for a further centre.
ReadReach reach_of(const ReplicaPlan& plan, std::size_t owners) {
  if (owners >= plan.owners.size()) return ReadReach::All;
  if (has_remote_owner(plan))
    return plan.level.kind == Level::Kind::EachQuorum ? ReadReach::Majority : ReadReach::Minority;
  return owners >= plan.majority ? ReadReach::Majority : ReadReach::Minority;
}

}  // namespace

CrdtOperation::CrdtOperation(Coordination& parts, SerialRequest&& request, PassOn pass_on,
                             std::function<void(SerialReply&&)> reply, std::function<void()> ended)
    : parts_(parts),
      request_(std::move(request)),
      pass_on_(pass_on),
      reply_(std::move(reply)),
      ended_(std::move(ended)),
      timer_(parts.world.loop) {}

void CrdtOperation::start() {
  WriteRequest& write = request_.write;
  if (pass_on_ == PassOn::Yes && !write.op.is_nil() && request_.first_sent.millis == 0) {
    return finish(SerialReply::failure(invalid(
        "an update of a counter, CRDT set or map takes no op-id, since it would count again if "
        "it were repeated: INCRBY and SADD can be retried")));
  }
  if (request_.is_retry) {
    return finish(SerialReply::failure(
        {ErrorCode::Unknown,
         "an earlier attempt may have counted, so the update is not repeated"}));
  }
  if (pass_on_ == PassOn::Yes) write.op = parts_.random.id<OpId>();
  if (write.level.kind == Level::Kind::Any) write.level.kind = Level::Kind::One;
  plan_and_ask();
}

std::optional<Error> CrdtOperation::make_plan() {
  const WriteRequest& write = request_.write;
  const auto view = parts_.world.view();
  if (view == nullptr) return not_ready();
  if (parts_.world.accepts_writes && !parts_.world.accepts_writes())
    return Error{ErrorCode::NotReady, "this node takes no writes now", 1000};
  auto plan = plan_replicas(*view, write.keyspace, write.key, write.level);
  if (!plan) return plan.error();
  plan_ = std::move(*plan);
  if (plan_.conflict_rule == membership::ConflictRule::Siblings) return plan_.refusal;
  return invalid(
      "counters, CRDT sets and maps need a keyspace that keeps siblings, and here the last writer "
      "wins: create one with parley keyspace create");
}

void CrdtOperation::plan_and_ask() {
  if (auto error = make_plan()) return finish(SerialReply::failure(*error));
  if (request_.write.level.kind == Level::Kind::Serial) return ask_leader();
  if (pass_on_ == PassOn::No && !plan_.counts_self())
    return finish(SerialReply::failure({ErrorCode::WrongRing, "this node does not own the key"}));
  // Even an update without an expiry may meet a value that has one.
  const bool is_unchecked = plan_.counts_self() && !has_asked_time_;
  deferred_ = is_unchecked ? parts_.world.time.defer_check(plan_) : std::nullopt;
  if (is_unchecked && !deferred_ && needs_time(plan_, request_.write))
    return ask_time(&CrdtOperation::plan_and_ask);
  unasked_ = plan_.asking_order();
  ask_next();
}

void CrdtOperation::ask_time(void (CrdtOperation::*then)()) {
  has_asked_time_ = true;
  TimeNeed need = need_of_write(plan_, request_.write, pass_on_ == PassOn::No);
  need.deferred = std::exchange(deferred_, std::nullopt);
  parts_.world.time.ask(need, alive_, [this, then](const Result<Time>& time) {
    time ? (this->*then)() : finish(SerialReply::failure(time.error()));
  });
}

void CrdtOperation::ask_next() {
  const std::size_t owner = unasked_.front();
  unasked_.erase(unasked_.begin());
  if (plan_.owners[owner].self) return read_here();
  if (!demands_state(request_.write.at_least)) return forward(owner);
  catch_up_ = std::make_unique<OwnerCatchUp>(
      parts_, request_.write, plan_, owner, [this, owner](const Result<SessionMark>& mark) {
        if (!mark) return on_answer(SerialReply::failure(mark.error()));
        mark_ = *mark;
        forward(owner);
      });
}

void CrdtOperation::forward(std::size_t owner) {
  const PlannedOwner& to = plan_.owners[owner];
  const std::size_t row = trace_.sent(to.node, to.peer.address, "pass on");
  parts_.peers.ask_leader(
      to, plan_, request_, alive_.guard([this, row](Result<SerialReply>&& answer) {
        trace_.answered(row, answer);
        if (answer) trace_.include(row, {}, answer->stall);
        if (answer) return on_answer(std::move(*answer));
        if (was_never_begun(answer.error().code))
          return on_answer(SerialReply::failure(answer.error()));
        finish(SerialReply::failure(
            unknown_after(answer.error(), "; it was sent, and counts once or not at all")));
      }));
}

void CrdtOperation::mint_in_turn() {
  timer_.at(request_.write.deadline, [this] {
    finish(SerialReply::failure(
        {ErrorCode::Overloaded, "commands of other requests left it no time", 100}));
  });
  parts_.leader->throttle().run(alive_.guard([this] { mint_here(); }));
}

void CrdtOperation::read_here() {
  if (plan_.required == 1 && !demands_state(request_.write.at_least)) return mint_in_turn();
  const auto then = [this](ReadReply&& read) {
    mark_ = SessionMark::of(read);
    trace_.include(read.stall);
    if (!read.error && read.is_serial) return ask_leader();
    if (!read.error) return deferred_ ? ask_time(&CrdtOperation::mint_in_turn) : mint_in_turn();
    read.error->message.insert(0, "not written, as the read before it failed: ");
    on_answer(SerialReply::failure(*read.error));
  };
  const WriteRequest& write = request_.write;
  ReadRequest wanted{write.keyspace, write.key, write.level, write.deadline};
  wanted.at_least = write.at_least;
  wanted.is_before_write = true;
  read_ = std::make_unique<ReadOperation>(parts_, std::move(wanted), false, then, [] {});
  read_->start();
}

// This read only lets expired values go, so the update goes on if it fails.
void CrdtOperation::read_wider(ReadReach reach) {
  const auto then = [this, reach](ReadReply&& read) {
    trace_.include(read.stall);
    if (!read.error && read.is_serial) return ask_leader();
    if (!read.error) wider_reach_ = reach;
    mint_in_turn();
  };
  const WriteRequest& write = request_.write;
  const Instant now = parts_.world.loop.now();
  const Duration timeout =
      std::min<Duration>(parts_.world.options.replica_timeout(), (write.deadline - now) / 3);
  const auto majority = plan_.dcs ? Level::Kind::EachQuorum : Level::Kind::Quorum;
  const Level level{reach == ReadReach::All ? Level::Kind::All : majority, 0};
  wider_read_ = std::make_unique<ReadOperation>(
      parts_, ReadRequest{write.keyspace, write.key, level, now + timeout}, false, then, [] {});
  wider_read_->start();
}

void CrdtOperation::mint_here() {
  timer_.cancel();
  const ReplicationWorld& world = parts_.world;
  const Time time = world.time.now();
  const bool has_read = plan_.required > 1 || demands_state(request_.write.at_least);
  update_ = std::make_shared<CrdtUpdate>(
      CrdtUpdate{request_.commands, has_read ? read_->merged() : VersionSet{}, time,
                 request_.write.expiry, world.options.max_value_bytes()});
  update_->is_clock_checked = has_asked_time_;
  update_->settled = {time.now().millis - to_millis(world.options.expiry_grace())};
  update_->purged = world.rpc.fence().numbers().horizon;
  update_->fetched = parts_.relay->touches().fetched_until(plan_);
  update_->reach = wider_reach_.value_or(reach_of(plan_, plan_.required));
  if (wider_reach_) update_->read.merge(wider_read_->merged());
  if (!wider_read_) update_->max_reach = reach_of(plan_, plan_.up_count());
  WriteRequest write = request_.write;
  write.value.emplace();
  is_writing_ = true;
  write_ = std::make_unique<DirectWrite>(
      parts_, std::move(write), [this](WriteReply&& written) { on_minted(std::move(written)); },
      [this] {
        is_writing_ = false;
        if (!reply_) ended_();
      });
  auto count_work =
      alive_.guard([this] { parts_.leader->throttle().spend(std::exchange(update_->work, 0)); });
  write_->mint(update_);
  count_work();
}

void CrdtOperation::on_minted(WriteReply&& written) {
  // The record had to come from the disk.
  if (update_->work > 0) parts_.leader->throttle().spend(std::exchange(update_->work, 0));
  if (written.error && written.error->code == ErrorCode::SerialKey) return ask_leader();
  if (update_->wants_clock_check && written.outcome == Outcome::NotWritten)
    return timer_.after(0ms, [this] { ask_time(&CrdtOperation::mint_in_turn); });
  if (const auto wanted = update_->wanted_read; wanted && written.outcome == Outcome::NotWritten)
    return timer_.after(0ms, [this, reach = *wanted] { read_wider(reach); });
  if (const auto until = update_->wanted_fetch; until && has_remote_owner(plan_)) {
    parts_.relay->touches().fetch(plan_, *until);
    if (written.error && written.error->code == ErrorCode::SiblingCap)
      written.error->message += "; that takes a majority in every data centre";
  }
  SerialReply reply{{std::move(written)}};
  reply.has_changed = !reply.error;
  if (reply.error && reply.error->code == ErrorCode::ConditionFailed) reply.error.reset();
  if (!reply.error) {
    reply.outcome = Outcome::Ok;
    reply.is_decided = true;
    reply.replies = std::move(update_->replies);
    if (const auto view = parts_.world.view();
        view && !reply.has_changed && tells_examined(request_.write, pass_on_))
      reply.context = examined_context(*view, request_.write, update_->read, update_->purged);
  }
  on_answer(std::move(reply));
}

void CrdtOperation::ask_leader() {
  if (auto refusal = refusal_of_local_write(parts_.world, request_.write))
    return finish(SerialReply::failure(std::move(*refusal)));
  SerialRequest serial{SerialRequest::Kind::Commands, request_.write, {}, request_.commands};
  serial.write.op = {};  // so that the call makes one, with its time
  leader_call_ =
      std::make_unique<LeaderCall>(parts_, std::move(serial), PassOn::Yes,
                                   [this](SerialReply&& reply) { finish(std::move(reply)); });
  leader_call_->start();
}

void CrdtOperation::on_answer(SerialReply&& answer) {
  if (!answer.error || answer.outcome == Outcome::Unknown || pass_on_ == PassOn::No)
    return finish(std::move(answer));
  ErrorCode& code = answer.error->code;
  if (parts_.world.loop.now() + kWrongRingPause < request_.write.deadline) {
    if (code == ErrorCode::WrongRing)
      return timer_.after(kWrongRingPause, [this] { plan_and_ask(); });
    const bool others_may_differ =
        is_own_trouble(code) || code == ErrorCode::Unreachable || code == ErrorCode::Unavailable;
    // Another owner would get the same replicas to read.
    if (others_may_differ && !is_behind_session(*answer.error) && !unasked_.empty())
      return ask_next();
  }
  if (code == ErrorCode::Unreachable || code == ErrorCode::WrongRing) code = ErrorCode::Unavailable;
  finish(std::move(answer));
}

void CrdtOperation::finish(SerialReply&& reply) {
  alive_.reset();
  timer_.cancel();
  reply.stall.keep_longer(trace_.stall());
  // A stall travels to the forwarding node in the receipt.
  if (reply.outcome == Outcome::NotWritten && reply.replicas.empty() && !reply.stall.nodes.empty())
    reply.replicas = blank_receipt(plan_, ReplicaState::Failed);
  if (!reply.error) mark_.add_to(reply);
  if (!reply.error && reply.version.empty() && !tells_examined(request_.write, pass_on_))
    reply.context.clear();
  if (!reply.level) reply.level = request_.write.level;
  if (reply.required == 0) reply.required = plan_.required;
  reply_and_end(reply_, std::move(reply), alive_, [this] {
    if (!is_writing_) ended_();
  });
}

}  // namespace parley::replication
