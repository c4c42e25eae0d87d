// MULTI, EXEC and WATCH. Steps on one key are applied as one list, and redis_batch.cpp carries out
// those on several. Messages are published after the writes.
#include "api/redis/redis_transaction.h"

#include <algorithm>
#include <utility>

#include "api/redis/redis_commands.h"
#include "base/alternative.h"
#include "membership/layout/keyspace_edits.h"

namespace parley::api {
namespace {

void multi_command(RedisSession& session, RedisCall&& call) {
  if (session.transaction) return session.refuse(call, "ERR MULTI calls can not be nested");
  session.transaction = RedisTransaction{.failure = session.watch_failure};
  call.done(session.answer().text("OK").take());
}

void discard_command(RedisSession& session, RedisCall&& call) {
  if (!session.transaction) return session.refuse(call, "ERR DISCARD without MULTI");
  session.end_transaction();
  call.done(session.answer().text("OK").take());
}

void unwatch_command(RedisSession& session, RedisCall&& call) {
  session.end_transaction();
  call.done(session.answer().text("OK").take());
}

void watch_command(RedisSession& session, RedisCall&& call) {
  if (session.transaction) return session.refuse(call, "ERR WATCH inside MULTI is not allowed");
  const auto is_watched = [&](const Bytes& key) {
    return key == (session.watch ? session.watch->key : call.words[1]);
  };
  if ((session.watch && session.watch->database != call.database) ||
      !std::all_of(call.words.begin() + 1, call.words.end(), is_watched)) {
    return session.refuse(call, cross_slot_line("WATCH"));
  }
  if (session.watch) return call.done(session.answer().text("OK").take());
  auto plan = session.plan(call, kv::Operation::Read);
  if (!plan) return;
  session.raise_to_quorum(*plan);
  kv::Apply wanted{call.words[1], {{"CHANGETAG"}}};
  auto say = [&session, database = call.database,
              key = wanted.key](replication::ApplyReply& reply) {
    if (reply.outcome != replication::Outcome::Ok) {
      if (reply.error) name_alternative(*reply.error, Alternative::PlainWrites);
      session.fail_watch(error_line(reply));
      return session.answer().error(error_line(reply)).take();
    }
    session.watch = {database, key, std::move(reply.replies[0].text)};
    return session.answer().text("OK").take();
  };
  apply_commands(session, std::move(call), *plan, std::move(wanted), std::move(say));
}

// Clients try again after that, which would not help if a condition in the queue has failed. Only
// the message tells these apart.
bool is_failure_of_watch(const Error& error, const RedisTransaction& transaction) {
  static const std::string kMessage = [] {
    values::KeyState changed;
    changed.change_tag = 1;
    const std::vector<Command> condition = {Command{Bytes("IFUNCHANGED"), Bytes("0")}};
    return values::run(condition, changed).error().message;
  }();
  return error.code == ErrorCode::ConditionFailed &&
         (!transaction.may_have_conditions || error.message.find(kMessage) != kMessage.npos);
}

void exec_on_one_key(RedisSession& session, const RedisExecPtr& exec, const kv::Plan& plan,
                     const std::optional<RedisWatch>& watch) {
  kv::Apply wanted{exec->call.words[exec->call.key_word], {}};
  if (watch) wanted.commands.push_back({"IFUNCHANGED", watch->tag});
  const std::size_t conditions = wanted.commands.size();
  for (RedisStep& step : exec->transaction.steps) {
    std::ranges::move(step.commands, std::back_inserter(wanted.commands));
  }
  auto then = [&session, exec, conditions](replication::ApplyReply& reply) {
    if (reply.outcome == replication::Outcome::Ok) {
      return finish_exec(session, exec, std::span(reply.replies).subspan(conditions));
    }
    if (conditions > 0 && reply.error && is_failure_of_watch(*reply.error, exec->transaction)) {
      return exec->call.done(exec->out.no_array().take());
    }
    exec->fail(error_line(reply));
  };
  apply_and_note(session, exec->call, plan, std::move(wanted), std::move(then));
}

// Everything that may refuse the messages for good is checked before the writes.
void begin_exec(RedisSession& session, RedisCall&& call, RedisTransaction& queued,
                std::size_t keys) {
  std::optional<kv::Plan> plan, publish_plan;
  if (keys > 0) {
    plan = session.plan_in(membership::redis_keyspace(call.database), call,
                           queued.writes ? kv::Operation::Write : kv::Operation::Read);
    if (!plan) return;
  }
  if (queued.publishes) {
    publish_plan = session.plan(call, kv::Operation::Write);
    if (!publish_plan) return;
  }
  Result<kv::TicketPtr> ticket = kv::TicketPtr();
  if (plan || publish_plan)
    ticket = session.access.admit(session.caller, 1, queued.room ? 0 : queued.bytes);
  if (!ticket) return session.refuse(call, error_line(ticket.error(), "no"));
  call.part = RedisCall::Part::None;  // a later refusal must not end the next transaction
  const auto exec = std::make_shared<RedisExec>(
      RedisExec{std::move(call), std::move(queued), session.answer(), *ticket, publish_plan});
  const std::optional<RedisWatch> watch = session.watch;
  session.end_transaction();
  if (!plan) return finish_exec(session, exec, {});
  if (keys > 1) return exec_as_batch(session, exec, *plan);
  exec_on_one_key(session, exec, *plan, watch);
}

void exec_command(RedisSession& session, RedisCall&& call) {
  if (!session.transaction) return session.refuse(call, "ERR EXEC without MULTI");
  RedisTransaction& queued = *session.transaction;
  // Two keys stand for several, since sorting thousands would hold the loop.
  const std::vector<ByteView> keys = queued.has_several_keys && queued.first_key
                                         ? std::vector<ByteView>(2, *queued.first_key)
                                         : session.transaction_keys();
  if (queued.writes) call.number = ++session.writes;
  if (!keys.empty()) {  // for the receipt
    call.key_word = call.words.size();
    call.words.emplace_back(keys.front());
  }
  const std::optional<RedisWatch>& watch = session.watch;
  if (!queued.failure.empty()) {
    return session.refuse(call,
                          "EXECABORT Transaction discarded because of previous errors. "
                          "written=no; the first: " +
                              queued.failure);
  }
  const bool has_commands =
      std::ranges::any_of(queued.steps, [](const RedisStep& step) { return !step.keys.empty(); });
  if (watch && !has_commands) call.database = watch->database;
  if (keys.size() > 1 || (watch && watch->database != call.database)) {
    const std::string why = why_no_batch(session, queued);
    if (!why.empty()) return session.refuse(call, why);
  }
  if ((!keys.empty() || queued.publishes) &&
      resolve_database(session) == DatabaseState::OutOfRange) {
    return session.refuse(call, kNoSuchDatabaseLine);
  }
  begin_exec(session, std::move(call), queued, keys.size());
}

Status add_to_queue(RedisSession& session, RedisTransaction& transaction, RedisStep&& step) {
  transaction.commands += std::max<std::size_t>(step.commands.size(), 1);
  transaction.bytes += sizeof(step) + values::size_of(step.commands) + step.known.text.size();
  if (step.message) transaction.bytes += step.message->size();
  for (const Bytes& key : step.keys) {
    transaction.bytes += key.size();
    if (transaction.first_key && key != transaction.first_key) transaction.has_several_keys = true;
    if (!transaction.first_key || key < transaction.first_key) transaction.first_key = key;
  }
  for (const Command& command : step.commands) transaction.bytes += command.size() * sizeof(Bytes);
  const bool is_batch = transaction.has_several_keys;
  if (transaction.commands >
          (is_batch ? RedisTransaction::kMaxBatchCommands : RedisTransaction::kMaxCommands) ||
      transaction.bytes >
          (is_batch ? RedisTransaction::kMaxBatchQueueBytes : RedisTransaction::kMaxBytes)) {
    return Error{
        ErrorCode::TooLarge,
        "a transaction has at most 1000 commands and 4 MiB, or on several keys 20000 and 16 MiB"};
  }
  if (transaction.bytes > RedisTransaction::kSmallBytes) {
    transaction.room.reset();
    const auto room = session.access.extend(session.caller, 0, transaction.bytes);
    if (!room) return room.error();
    transaction.room = *room;
    if (!transaction.large_since) transaction.large_since = session.access.loop().now();
  }
  transaction.steps.push_back(std::move(step));
  return Done{};
}

}  // namespace

void finish_exec(RedisSession& session, const RedisExecPtr& exec, std::span<CommandReply> replies) {
  const auto count_down = [exec] {
    if (--exec->awaited > 0) return;
    exec->out.reply({.kind = CommandReply::Kind::Array, .items = std::move(exec->replies)});
    exec->call.done(exec->out.take());
  };
  std::optional<kv::Plan>& plan = exec->publish_plan;
  if (plan) session.access.restart_timeout(*plan);  // A large batch outlasts the timeout.
  exec->awaited = 1;
  exec->replies.reserve(exec->transaction.steps.size());
  for (RedisStep& step : exec->transaction.steps) {
    CommandReply& reply =
        exec->replies.emplace_back(reply_of(step, replies.first(step.keys.size())));
    replies = replies.subspan(step.keys.size());
    if (!step.message || !plan) continue;
    ++exec->awaited;
    session.access.publish(*plan, std::move(*step.message),
                           [&reply, count_down](const Result<std::size_t>& matches) {
                             reply = publish_reply(matches);
                             count_down();
                           });
  }
  count_down();
}

void queue_command(RedisSession& session, RedisCall&& call) {
  const RedisWord& word = *word_of(call.words[0]);
  auto step = step_of(word, call.words, session.scripts.cache);
  if (!step) return session.refuse(call, step.error().message);
  if (session.transaction && session.transaction->failure.empty()) {
    RedisTransaction& transaction = *session.transaction;
    transaction.writes = transaction.writes || word.writes();
    if (step->message) transaction.publishes = true;
    if (word.name.starts_with("PARLEY.")) transaction.may_have_conditions = true;
    const Status added = add_to_queue(session, transaction, std::move(*step));
    if (!added) return session.refuse(call, error_line(added.error(), "no"));
  }
  session.note_unsent(call, "QUEUED written=no: no EXEC has carried it out");
  call.done(session.answer().text("QUEUED").take());
}

std::vector<RedisRow> transaction_commands() {
  return {
      {Right::Login,
       {"MULTI", 1, 1, 0, RedisKind::Steers},
       multi_command,
       "transactions",
       "Begins a transaction."},
      {Right::Login,
       {"EXEC", 1, 1, 0, RedisKind::Commits},
       exec_command,
       "transactions",
       "Carries out the commands since MULTI, all or none."},
      {Right::Login,
       {"DISCARD", 1, 1, 0, RedisKind::Steers},
       discard_command,
       "transactions",
       "Ends a transaction without carrying it out."},
      {Right::Read,
       {"WATCH", 2, kAnyNumber, 1, RedisKind::Watches},
       watch_command,
       "transactions",
       "Makes the next EXEC fail if a key changes before it."},
      {Right::Login,
       {"UNWATCH", 1, 1, 0, RedisKind::Steers},
       unwatch_command,
       "transactions",
       "Takes back WATCH."},
  };
}

}  // namespace parley::api
