#include "replication/batch/batch_coordinator.h"

#include <map>

#include "base/alternative.h"
#include "base/batch.h"
#include "replication/batch/open_batches.h"
#include "replication/dc_levels.h"
#include "replication/serial/result_log.h"
#include "replication/version/crdt.h"
#include "replication/version/purgeable.h"

namespace parley::replication {

namespace {

// A batch with more writes leaves the loop to other work between its steps.
constexpr std::size_t kWritesPerTurn = 500;
constexpr Duration kTurnPause = 100us;

// A wrong time would stay in the counters of all its keys.
Error batch_lacks_clocks() {
  return for_lack_of_majority(
      ErrorCode::ClockSkew,
      "a batch needs the clocks of most members to agree, and this node has not heard enough "
      "that do: check that they are up and on time");
}

Error batch_record_too_large() {
  return {ErrorCode::TooLarge,
          "with its contexts and the values whose expiry it changes, the batch exceeds " +
              std::to_string(BatchRecord::kMaxBytes / 1_MiB) + " MiB: send less at once"};
}

}  // namespace

std::optional<Error> batch_trouble(const ReplicationOptions& options,
                                   const std::vector<WriteRequest>& writes) {
  std::map<std::pair<KeyspaceId, ByteView>, std::size_t> places;
  for (std::size_t i = 0; i < writes.size(); ++i) {
    const WriteRequest& write = writes[i];
    if (auto error = write_trouble(options, write)) return of_write(i, *error);
    if (write.value && write.touch != Touch::No)
      return of_write(i, invalid("a touch has no value"));
    if (write.is_delete() && write.uses_expiry())
      return of_write(i, invalid("a delete takes no expiry"));
    if (const Status valid = check_expiry(write.expiry); !valid) return of_write(i, valid.error());
    const auto [place, is_first] = places.try_emplace({write.keyspace, write.key}, i);
    if (is_first) continue;
    return of_write(i, invalid("its key is that of write " + std::to_string(place->second + 1) +
                               ", and a batch names each key once"));
  }
  return std::nullopt;
}

BatchOperation::BatchOperation(Coordination& parts, BatchRequest&& request,
                               std::function<void(BatchReply&&)> reply, std::function<void()> ended)
    : parts_(parts),
      request_(std::move(request)),
      reply_(std::move(reply)),
      ended_(std::move(ended)),
      timer_(parts.world.loop) {}

void BatchOperation::start() { next_step(&BatchOperation::check); }

void BatchOperation::next_step(void (BatchOperation::*step)()) {
  if (request_.writes.size() <= kWritesPerTurn) return (this->*step)();
  timer_.after(kTurnPause, [this, step] { (this->*step)(); });
}

void BatchOperation::check() {
  if (auto error = batch_trouble(parts_.world.options, request_.writes)) return finish(error);
  view_ = parts_.world.view();
  const auto* system = view_ != nullptr ? view_->keyspace(membership::kSystemKeyspace) : nullptr;
  if (system == nullptr) return finish(not_ready());
  log_ = system->id;
  for (std::size_t i = 0; i < request_.writes.size(); ++i) {
    if (view_->keyspace(request_.writes[i].keyspace) == nullptr)
      return finish(of_write(i, {ErrorCode::NotFound, "its keyspace is gone"}));
    if (auto error = partition_trouble(*view_, request_.writes[i].keyspace, request_.writes[i].key))
      return finish(of_write(i, *error));
    local_reads_.push_back(local_read_before(request_.writes[i].level));
  }
  record_.digest = batch_digest(request_.writes, *view_);
  if (request_.op.is_nil()) {
    request_.op = make_batch_id(parts_.world.time.now().date(), parts_.random.id<OpId>());
    request_.is_retry = false;
  }
  next_step(&BatchOperation::begin);
}

// It raises the levels of all writes, also if one of them is refused.
std::optional<Error> BatchOperation::plan_writes() {
  std::optional<Error> first;
  for (std::size_t i = 0; i < request_.writes.size(); ++i) {
    WriteRequest& write = request_.writes[i];
    auto plan = plan_replicas(*view_, write.keyspace, write.key, write.level);
    if (!plan || (plan->required > plan->majority && plan->implies_quorum()) ||
        write.level.kind == Level::Kind::All || write.level.kind == Level::Kind::EachQuorum) {
      exceeds_majority_ = true;
    } else if (write.level != Level{} && write.level.kind != Level::Kind::Serial) {
      write.level = {};
      plan = plan_replicas(*view_, write.keyspace, write.key, write.level);
    }
    auto error = plan ? plan->refusal : plan.error();
    if (!error && needs_time(*plan, write)) {
      if (std::exchange(clock_check_, TimeNeed::Check::Full) == TimeNeed::Check::None) {
        const auto read = plan_replicas(*view_, write.keyspace, write.key, Level{});
        if (read) deferred_ = parts_.world.time.defer_check(*read);
      }
      if (const auto time = parts_.world.time.to_write(*plan, write); !time) error = time.error();
    }
    if (error && !first) first = of_write(i, *error);
  }
  return first;
}

void BatchOperation::begin() {
  const auto error = plan_writes();
  if (error && error->code != ErrorCode::ClockSkew) return refuse(*error);
  ask_time(deferred_ ? TimeNeed::Check::None : clock_check_, &BatchOperation::admit);
}

// The check needs no peer: where other replicas are needed, the reads hear their clocks too.
void BatchOperation::ask_time(TimeNeed::Check check, void (BatchOperation::*then)(WriteTime)) {
  const TimeNeed need{.deadline = request_.deadline,
                      .trust = Trust::Remembered,
                      .check = check,
                      .is_local = view_->has_dcs(),
                      .deferred = deferred_};
  parts_.world.time.ask(need, alive_, [this, then](const Result<Time>& time) {
    if (!time) return refuse(time.error());
    if (!time->is_confirmed()) return refuse(parts_.world.time.explain(batch_lacks_clocks()));
    (this->*then)(*time->to_write());
  });
}

void BatchOperation::admit(WriteTime time) {
  const Instant now = parts_.world.loop.now();
  // The check may have shown that the own clock is wrong.
  const bool has_checked = clock_check_ != TimeNeed::Check::None && !deferred_;
  if (auto error = has_checked ? plan_writes() : std::nullopt) return refuse(*error);
  if (time_of_batch_id(request_.op) > WallTime{time.date().millis + ResultLog::kClockToleranceMs})
    return refuse(
        {ErrorCode::ClockSkew, "the time in the batch's op-id is in the future: check the clock"});
  if (parts_.open_batches->size() >= OpenBatches::kMaxOpen)
    return refuse({ErrorCode::Overloaded, "too many batches are unfinished", 1000});
  // With less time left, the outcome would be likely to be unknown.
  read_all(false, request_.deadline - (request_.deadline - now) / 3, &BatchOperation::log);
}

void BatchOperation::read_all(bool at_own_level, Instant deadline, void (BatchOperation::*then)()) {
  reads_.resize(request_.writes.size());
  next_read_ = 0;
  while (next_read_ < std::min(reads_.size(), kBatchWindow))
    read_next(at_own_level, deadline, then);
}

void BatchOperation::read_next(bool at_own_level, Instant deadline,
                               void (BatchOperation::*then)()) {
  const std::size_t i = next_read_++;
  ++unread_;
  const auto go_on = [this, i, at_own_level, deadline, then] {
    end_read(i);
    if (!trouble_ && next_read_ < reads_.size()) read_next(at_own_level, deadline, then);
    if (--unread_ == 0) (this->*then)();
  };
  WriteRequest& write = request_.writes[i];
  const auto done = [this, i, &write, go_on](ReadReply&& read) {
    if (read.error && !trouble_) trouble_ = of_write(i, *read.error);
    stall_.keep_longer(read.stall);
    write.is_serial = read.is_serial || write.level.kind == Level::Kind::Serial;
    parts_.world.loop.post(alive_.guard(go_on));
  };
  ReadRequest read{write.keyspace, write.key, at_own_level ? write.level : Level{}, deadline};
  if (!at_own_level) read.local_read = local_reads_[i];
  read.is_before_write = !at_own_level && write.touch != Touch::No;
  reads_[i].operation =
      std::make_unique<ReadOperation>(parts_, std::move(read), false, done, [] {});
  if (own_throttle_ && touched_room_) reads_[i].operation->count_in(*own_throttle_);
  reads_[i].operation->start();
}

// Values may be large, and only a touch needs them.
void BatchOperation::end_read(std::size_t index) {
  const auto read = std::move(reads_[index].operation);
  if (trouble_ || log_call_) return;
  // Silent local replicas would otherwise cost each window of keys a part of the time.
  if (read->has_local_read_failed() && local_reads_[index] == LocalRead::IfAvailable)
    std::ranges::replace(local_reads_, LocalRead::IfAvailable, LocalRead::No);
  const bool is_touch = request_.writes[index].touch != Touch::No;
  reads_[index].set = is_touch ? read->merged() : read->merged().without_values();
  const ClearedPtr& cleared = reads_[index].cleared =
      cleared_by_replacing(read->merged(), parts_.world.rpc.fence().numbers().horizon);
  if (cleared) touched_bytes_ += cleared->entries().size() * sizeof(Cleared::Entry);
  if (is_touch && reads_.size() == 1) touched_room_ = read->room();
  if (read->room()) max_read_bytes_ = std::max(max_read_bytes_, read->room()->bytes());
  touched_bytes_ += reads_[index].set.value_bytes();
  if (touched_bytes_ > BatchRecord::kMaxBytes) trouble_ = batch_record_too_large();
  if (!keeps_values()) reads_[index] = {};
  if (touched_room_) touched_room_->resize(std::max(touched_room_->bytes(), 2 * touched_bytes_));
}

bool BatchOperation::keeps_values() const {
  return own_throttle_ || reads_.size() == 1 || touched_bytes_ <= runtime::Throttle::kSmallBytes;
}

void BatchOperation::read_again_with_room() {
  runtime::Loop& loop = parts_.world.loop;
  const Duration left = request_.deadline - loop.now();
  const std::size_t bytes = 2 * std::exchange(touched_bytes_, 0);
  reads_.clear();
  own_throttle_.emplace(loop, bytes);
  timer_.after(left / 2, [this] {
    touched_room_.reset();
    refuse(no_room_for_value());
  });
  const auto crosses_wan = [this](const WriteRequest& write) {
    const auto* keyspace = view_->has_dcs() ? view_->keyspace(write.keyspace) : nullptr;
    return keyspace != nullptr && needs_other_dc(*view_, *keyspace, write.level);
  };
  Throttles& all = parts_.throttles;
  auto& room = std::ranges::any_of(request_.writes, crosses_wan) ? all.wan_reads : all.reads;
  // The room is for what is kept and what is being read. A throttle lets one read exceed it.
  room.run(touched_room_, 2 * bytes + max_read_bytes_, [this, left] {
    timer_.cancel();
    read_all(false, request_.deadline - left / 3, &BatchOperation::log);
  });
}

void BatchOperation::log() {
  if (trouble_) return refuse(*trouble_);
  if (!keeps_values()) return read_again_with_room();
  ask_time(deferred_ ? clock_check_ : TimeNeed::Check::None, &BatchOperation::date);
}

void BatchOperation::date(WriteTime time) {
  const WallTime now = time.date();
  const auto sent = time_of_batch_id(request_.op);
  record_.begun = std::min(now, sent.value_or(now));
  record_.needed_until =
      std::max(now, sent.value_or(WallTime{now.millis + ResultLog::kCallersIdMs}));
  decide({request_.op, time, parts_.random.next()});
}

void BatchOperation::decide(const BatchStamp& stamp) {
  const std::size_t end = std::min(record_.writes.size() + kWritesPerTurn, reads_.size());
  for (std::size_t i = record_.writes.size(); i < end; ++i) {
    WriteRequest& write = request_.writes[i];
    record_.writes.push_back(decide_batch_write(write, *view_->keyspace(write.keyspace),
                                                reads_[i].set, stamp, reads_[i].cleared));
    write.value.reset();
    reads_[i] = {};
  }
  if (end < reads_.size()) return timer_.after(kTurnPause, [this, stamp] { decide(stamp); });
  reads_.clear();
  SerialRequest open =
      batch_log_request(SerialRequest::Kind::OpenBatch, log_, request_.op, request_.deadline);
  if (open.write.value.emplace(record_.encode()).size() > BatchRecord::kMaxBytes)
    return refuse(batch_record_too_large());
  ask_log(std::move(open));
}

void BatchOperation::refuse(Error error) {
  if (!request_.is_retry) return finish(std::move(error));
  trouble_ = std::move(error);
  ask_log(batch_log_request(SerialRequest::Kind::Read, log_, request_.op, request_.deadline));
}

void BatchOperation::ask_log(SerialRequest request) {
  request.is_retry = request_.is_retry;
  log_call_
      .emplace(parts_, std::move(request), PassOn::Yes,
               [this](SerialReply&& reply) { on_log(std::move(reply)); })
      .start();
}

void BatchOperation::on_log(SerialReply&& reply) {
  stall_.keep_longer(reply.stall);
  touched_room_.reset();
  if (!reply.error) {
    if (reply.has_changed) return replay(true);
    if (!reply.set.empty()) return continue_earlier(reply.set.siblings().front());
    const auto sent = time_of_batch_id(request_.op);
    if (!sent || *sent > parts_.world.rpc.fence().numbers().mark)
      return finish(trouble_.value_or(not_ready()));
  }
  Error error = reply.error.value_or(batch_is_too_old());
  if (error.code != ErrorCode::ClockSkew) error.message.insert(0, "the batch log failed: ");
  if (request_.is_retry || reply.outcome == Outcome::Unknown)
    error = unknown_after(error, "; either all of its writes take effect or none");
  finish(std::move(error));
}

void BatchOperation::continue_earlier(const Sibling& logged) {
  auto earlier =
      logged.tombstone ? BatchRecord{logged.op, {}, {}} : BatchRecord::decode(logged.value);
  if (!earlier) return finish(Error{ErrorCode::Unknown, earlier.error().message});
  if (earlier->digest != record_.digest) {
    return finish(
        invalid("the op-id is that of another batch: a retry repeats the same writes, and a new "
                "batch has an id of its own"));
  }
  trouble_.reset();
  record_ = std::move(*earlier);
  if (!logged.tombstone) return replay(false);
  // A majority has all writes. A read at a higher level repairs as many replicas as it needs.
  exceeds_majority_ ? read_all(true, request_.deadline, &BatchOperation::answer_logged)
                    : answer_logged();
}

// Only the attempt that has logged the batch lets a leader touch what came after its
// read. Any other may run when the batch has long been acknowledged.
void BatchOperation::replay(bool is_own) {
  std::vector<WriteRequest> wanted(request_.writes.size());
  for (std::size_t i = 0; i < wanted.size(); ++i) {
    const WriteRequest& write = request_.writes[i];
    wanted[i].level = write.level;
    wanted[i].is_serial = write.is_serial;
    if (!is_own) continue;
    wanted[i].touch = write.touch;
    wanted[i].expiry = write.expiry;
  }
  const auto written = [this](const Status& status) {
    if (!status) trouble_ = status.error();
    answer_logged();
  };
  replay_.emplace(parts_, log_, request_.op, written, ended_)
      .start(std::exchange(record_, {}), std::move(wanted), request_.deadline);
}

void BatchOperation::answer_logged() {
  if (!trouble_) return finish(std::nullopt);
  finish(Error{ErrorCode::Unknown,
               trouble_->message + "; the batch is logged, and all of it will be written"},
         true);
}

void BatchOperation::finish(std::optional<Error> error, bool is_logged) {
  BatchReply reply{{}, request_.op, is_logged, parts_.world.time.now().date()};
  reply.outcome = !error                              ? Outcome::Ok
                  : error->code == ErrorCode::Unknown ? Outcome::Unknown
                                                      : Outcome::NotWritten;
  reply.error = std::move(error);
  reply.level = request_.writes.front().level;
  reply.stall = stall_;
  if (replay_) reply.stall.keep_longer(replay_->stall());
  reply_and_end(reply_, std::move(reply), alive_, [this] {
    if (!replay_) ended_();
  });
}

}  // namespace parley::replication
