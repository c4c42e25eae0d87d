// EXEC on several keys. It reads them, runs the commands on what it has read, and writes what has
// changed as one atomic batch.
#include <algorithm>
#include <utility>

#include "api/redis/plain_commands.h"
#include "api/redis/redis_commands.h"
#include "base/alternative.h"
#include "base/batch.h"
#include "membership/layout/keyspace_edits.h"
#include "replication/throttles.h"

namespace parley::api {
namespace {

constexpr std::size_t kBatchReadsAtOnce = 16, kCommandsPerTurn = 500;

struct KeyCommands {
  std::vector<Command> commands;
  std::vector<std::size_t> places;  // of their replies
  std::optional<kv::BatchWrite> write;
  kv::TicketPtr room;
};

struct BatchExec {
  RedisExecPtr exec;
  kv::Plan read_plan;
  kv::Options write_options;
  std::map<Bytes, KeyCommands> keys = {};
  std::map<Bytes, KeyCommands>::iterator next = {};
  std::vector<CommandReply> replies = {};
  std::size_t ended = 0;
  bool failed = false;
};
using BatchExecPtr = std::shared_ptr<BatchExec>;

void answer_batch(RedisSession& session, BatchExec& batch, const replication::BatchReply& reply) {
  const RedisCall& call = batch.exec->call;
  const bool is_ok = reply.outcome == replication::Outcome::Ok;
  const std::string trouble = error_line(reply);
  session.keep_receipt(call.number, call.words[call.key_word], reply, trouble);
  if (reply.outcome != replication::Outcome::NotWritten) {
    // A batch tells nothing of single replicas, but its level is at least a majority.
    const replication::Level quorum{replication::Level::Kind::Quorum, 0};
    session.note_unnamed(is_ok ? session.min_copies(batch.read_plan.keyspace, quorum) : 0);
  }
  if (!is_ok) return batch.exec->fail(trouble);
  finish_exec(session, batch.exec, batch.replies);
}

void write_batch(RedisSession& session, const BatchExecPtr& batch) {
  const RedisCall& call = batch->exec->call;
  kv::Batch wanted;
  wanted.writes.reserve(batch->keys.size());
  std::size_t bytes = 0;
  for (auto& entry : batch->keys) {
    std::optional<kv::BatchWrite>& change = entry.second.write;
    if (!change) continue;
    kv::BatchWrite& write = wanted.writes.emplace_back(std::move(*change));
    write.keyspace = membership::redis_keyspace(call.database);
    write.key = entry.first;
    bytes += write.key.size() + (write.value ? write.value->size() : 0);
  }
  if (wanted.writes.size() > kMaxBatchWrites || bytes > kMaxBatchBytes) {
    return session.refuse(call,
                          "TOOLARGE written=no: a transaction on several keys writes at most " +
                              std::to_string(kMaxBatchWrites) +
                              " keys and 2 MiB; split it, or send a pipeline without MULTI");
  }
  if (wanted.writes.empty()) {
    replication::WriteReply nothing;
    nothing.outcome = replication::Outcome::Ok;
    if (call.number > 0) session.keep_receipt(call.number, call.words[call.key_word], nothing, "");
    return finish_exec(session, batch->exec, batch->replies);
  }
  session.access.batch(session.caller, batch->write_options, std::move(wanted),
                       session.alive.guard([&session, batch](const replication::BatchReply& reply) {
                         answer_batch(session, *batch, reply);
                       }));
}

// Returns an error line; empty: it is ok.
std::string run_on_key(RedisSession& session, BatchExec& batch, KeyCommands& key,
                       const replication::ReadReply& read) {
  if (read.error && !session.was_flushed(batch.read_plan)) {
    Error error = *read.error;
    if (batch.exec->transaction.writes) name_alternative(error, Alternative::SingleWrites);
    return error_line(error, "no");
  }
  PlainResult result = run_plain_commands(key.commands, read.values, batch.read_plan.default_expiry,
                                          session.access.time());
  session.access.budget().coding.spend(result.work);
  if (!result.refusal.empty()) return result.refusal;
  const auto room = session.access.extend(session.caller, 0, result.reply_bytes);
  if (!room) return error_line(room.error(), "no");
  for (std::size_t i = 0; i < key.places.size(); ++i) {
    batch.replies[key.places[i]] = std::move(result.replies[i]);
  }
  key = {{}, {}, std::move(result.write), *room};
  return "";
}

// The session owns the place in the queue, so work that waits ends with it.
void run_key_in_turn(RedisSession& session, const BatchExecPtr& batch, std::function<void()> work) {
  struct Turn {
    explicit Turn(runtime::Loop& loop) : timer(loop) {}
    runtime::Timer timer;
    runtime::Throttle::TicketPtr ticket;
    kj::Own<kj::PromiseFulfiller<void>> ended;
  };
  auto owned = kj::heap<Turn>(session.access.loop());
  Turn& turn = *owned;
  session.access.budget().coding.run(turn.ticket, 0, [&turn, work = std::move(work)] {
    turn.timer.cancel();
    if (turn.ended.get() != nullptr) turn.ended->fulfill();
    work();
  });
  if (!is_waiting(turn.ticket)) return;
  auto pair = kj::newPromiseAndFulfiller<void>();
  turn.ended = kj::mv(pair.fulfiller);
  turn.timer.after(session.access.options().message_timeout(), [&session, &turn, batch] {
    turn.ticket.reset();
    turn.ended->fulfill();
    if (std::exchange(batch->failed, true)) return;
    const Error why = session.access.refuse(replication::no_time_for_commands());
    session.refuse(batch->exec->call, error_line(why, "no"));
  });
  session.keep(pair.promise.attach(kj::mv(owned)));
}

void read_next_key(RedisSession& session, const BatchExecPtr& batch) {
  if (batch->next == batch->keys.end()) return;
  const auto key = batch->next++;
  auto then = session.alive.guard([&session, batch, key](replication::ReadReply&& reply) {
    if (batch->failed) return;
    const auto room = session.access.extend(session.caller, 0, kv::reply_bytes_least(reply));
    batch->failed = !room;
    if (!room) return session.refuse(batch->exec->call, error_line(room.error(), "no"));
    auto run = [&session, batch, key, held = *room, read = std::move(reply)] {
      if (batch->failed) return;
      const std::string trouble = run_on_key(session, *batch, key->second, read);
      batch->failed = !trouble.empty();
      if (batch->failed) return session.refuse(batch->exec->call, trouble);
      if (++batch->ended == batch->keys.size()) return write_batch(session, batch);
      read_next_key(session, batch);
    };
    run_key_in_turn(session, batch, std::move(run));
  });
  if (!needs_read(key->second.commands, batch->read_plan)) {
    return session.access.loop().post([then]() mutable { then(replication::ReadReply{}); });
  }
  session.access.restart_timeout(batch->read_plan);
  session.access.read_later(batch->read_plan, key->first, std::move(then));
}

// Goes on at this command of this step, and begins the reads after the last one.
void group_by_key(RedisSession& session, const BatchExecPtr& batch, std::size_t step,
                  std::size_t command) {
  std::vector<RedisStep>& steps = batch->exec->transaction.steps;
  const std::size_t end = batch->replies.size() + kCommandsPerTurn;
  for (; step < steps.size(); ++step, command = 0) {
    for (; command < steps[step].keys.size(); ++command) {
      if (batch->replies.size() == end) {
        const auto rest = [&session, batch, step, command] {
          group_by_key(session, batch, step, command);
        };
        return session.access.loop().post(session.alive.guard(
            [&session, batch, rest] { run_key_in_turn(session, batch, rest); }));
      }
      KeyCommands& key = batch->keys[steps[step].keys[command]];
      if (key.commands.size() == RedisTransaction::kMaxCommands) {
        return session.refuse(
            batch->exec->call,
            "TOOLARGE written=no: a transaction has at most 1000 commands on each key");
      }
      key.commands.push_back(std::move(steps[step].commands[command]));
      key.places.push_back(batch->replies.size());
      batch->replies.emplace_back();
    }
  }
  batch->next = batch->keys.begin();
  for (std::size_t i = 0; i < kBatchReadsAtOnce; ++i) read_next_key(session, batch);
}

}  // namespace

std::string why_no_batch(const RedisSession& session, const RedisTransaction& transaction) {
  if (session.watch) return cross_slot_line("a transaction with WATCH");
  for (const RedisStep& step : transaction.steps) {
    const auto other = std::ranges::find_if_not(step.commands, is_plain_command);
    if (other == step.commands.end()) continue;
    const std::string name = redis_name(*values::find_row(other->front()));
    const bool has_plain_form = name == "SET" || name.find("EXPIRE") != name.npos;
    return cross_slot_line("a transaction with " +
                           std::string(has_plain_form ? "this form of " : "") + name);
  }
  if (session.redis_compat().value_or(true)) return "";
  return "CROSSSLOT written=no: a transaction takes one key, as the cluster is not set to "
         "redis-compat; set it, or send a pipeline without MULTI";
}

void exec_as_batch(RedisSession& session, const RedisExecPtr& exec, const kv::Plan& plan) {
  const auto batch = std::make_shared<BatchExec>(BatchExec{exec, plan, plan.options});
  batch->write_options.durability = storage::Durability::Fsync;
  // A key that the read misses would be neither deleted nor touched.
  if (exec->transaction.writes) {
    batch->read_plan.local_read = replication::local_read_before(plan.level);
    session.raise_to_quorum(batch->read_plan);
  }
  batch->replies.reserve(exec->transaction.commands);
  group_by_key(session, batch, 0, 0);
}

}  // namespace parley::api
