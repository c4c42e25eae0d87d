#include "replication/serial/apply_coordinator.h"

#include "replication/serial/key_state_of.h"
#include "replication/version/purgeable.h"

namespace parley::replication {

ApplyOperation::ApplyOperation(Coordination& parts, ApplyRequest&& request,
                               Result<values::Effect> effect,
                               std::function<void(ApplyReply&&)> reply, std::function<void()> ended)
    : parts_(parts),
      request_(std::move(request)),
      effect_(std::move(effect)),
      reply_(std::move(reply)),
      ended_(std::move(ended)),
      deadline_timer_(parts.world.loop) {}

void ApplyOperation::start() {
  if (auto error = effect_ ? key_trouble(parts_.world.options, request_.key) : effect_.error())
    return finish(SerialReply::failure(*error));
  if (*effect_ == values::Effect::Reads) {
    // A reply of commands cannot say that it comes from a hint.
    if (request_.level.kind == Level::Kind::Any) request_.level.kind = Level::Kind::One;
    ReadRequest wanted{request_.keyspace, request_.key, request_.level, request_.deadline,
                       request_.trace};
    wanted.at_least = request_.at_least;
    read_ = std::make_unique<ReadOperation>(
        parts_, std::move(wanted), false, [this](ReadReply&& read) { on_read(std::move(read)); },
        [] {});
    if (values::has_script(request_.commands)) {
      throttle_ = &parts_.throttles.scripts;
      read_->count_in(parts_.throttles.script_reads);
    }
    return read_->start();
  }
  if (const auto view = parts_.world.view()) {
    if (auto error = partition_trouble(*view, request_.keyspace, request_.key))
      return finish(SerialReply::failure(*error));
  }
  SerialRequest serial{SerialRequest::Kind::Commands,
                       {},
                       {},
                       std::move(request_.commands),
                       request_.first_sent,
                       request_.is_retry};
  serial.write = {
      request_.keyspace, std::move(request_.key), {}, request_.level, {}, {}, request_.op,
      request_.deadline, request_.trace};
  serial.write.expiry = request_.default_expiry;
  if (*effect_ == values::Effect::Merges) {
    serial.kind = SerialRequest::Kind::Crdt;
    serial.write.at_least = std::move(request_.at_least);
    crdt_ = std::make_unique<CrdtOperation>(parts_, std::move(serial), PassOn::Yes,
                                            std::move(reply_), std::move(ended_));
    return crdt_->start();
  }
  call_
      .emplace(parts_, std::move(serial), PassOn::Yes,
               [this](SerialReply&& reply) {
                 reply.values = read_values(reply.set, reply.now);
                 finish(std::move(reply));
               })
      .start();
}

void ApplyOperation::on_read(ReadReply&& read) {
  if (read.error) return run_here(std::move(read));
  deadline_timer_.at(request_.deadline,
                     [this] { finish(SerialReply::failure(no_time_for_commands())); });
  throttle_->run(turn_, 0,
                 [this, found = std::move(read)]() mutable { run_here(std::move(found)); });
}

void ApplyOperation::run_here(ReadReply&& read) {
  ApplyReply reply;
  reply.error = std::move(read.error);
  reply.required = read.required;
  reply.trace = std::move(read.trace);
  reply.stall = std::move(read.stall);
  if (reply.error) return finish(std::move(reply));
  reply.now = parts_.world.time.now().now();
  reply.is_decided = true;
  reply.context = std::move(read.context);
  SessionMark::of(read).add_to(reply);
  if (read.values.size() == 1) reply.version = read.values.front().version;
  const WallTime read_at = read_->time().millis != 0 ? read_->time() : reply.now;
  values::KeyState state = key_state_of(request_.key, read_->merged(), read_at);
  state.max_value_bytes = parts_.world.options.max_value_bytes();
  state.seed = parts_.random.next();
  auto replies = values::run(request_.commands, state);
  throttle_->spend(state.work);
  if (replies) {
    reply.outcome = Outcome::Ok;
    reply.replies = std::move(*replies);
  } else {
    reply.error = replies.error();
    if (replies.error().code == ErrorCode::ConditionFailed) reply.values = std::move(read.values);
  }
  finish(std::move(reply));
}

void ApplyOperation::finish(ApplyReply&& reply) {
  alive_.reset();
  turn_.reset();
  deadline_timer_.cancel();
  // Clients date their next operations by it.
  if (reply.now != WallTime{})
    reply.now = after_mark(reply.now, parts_.world.rpc.fence().numbers().mark);
  if (!reply.level) reply.level = request_.level;
  reply_and_end(reply_, std::move(reply), alive_, [this] { ended_(); });
}

}  // namespace parley::replication
