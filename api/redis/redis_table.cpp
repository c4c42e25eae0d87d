// Makes a command of Redis of each row of values/table.h.
#include <algorithm>
#include <utility>

#include "api/redis/redis_commands.h"

namespace parley::api {
namespace {

// WAIT is only about commands that have changed their key, or may have.
void note_applied(RedisSession& session, std::uint64_t write, unsigned database, const Bytes& key,
                  const replication::ApplyReply& reply) {
  if (write == 0) return;
  if (reply.outcome != replication::Outcome::Ok || reply.has_changed) {
    return session.note(write, database, key, reply);
  }
  const auto failed =
      std::ranges::find(reply.replies, CommandReply::Kind::Error, &CommandReply::kind);
  if (failed == reply.replies.end()) return session.keep_receipt(write, key, reply, "");
  session.keep_receipt(write, key, kv::refused_write({}, reply.level),
                       ByteView(failed->text).substr(0, RedisSession::kKeyKeptMost));
}

}  // namespace

void apply_and_note(RedisSession& session, const RedisCall& call, const kv::Plan& plan,
                    kv::Apply&& wanted, std::function<void(replication::ApplyReply&)> then) {
  auto note = [&session, write = call.number, database = call.database, key = wanted.key,
               count = wanted.commands.size(),
               then = std::move(then)](replication::ApplyReply reply) {
    if (reply.outcome == replication::Outcome::Ok && reply.replies.size() != count) {
      reply.outcome = replication::Outcome::Unknown;
      reply.error = Error{ErrorCode::Unknown, "the replies of the commands were lost"};
    }
    note_applied(session, write, database, key, reply);
    then(reply);
  };
  session.access.apply(plan, std::move(wanted), session.alive.guard(std::move(note)));
}

void apply_commands(RedisSession& session, RedisCall&& call, const kv::Plan& plan,
                    kv::Apply&& wanted, std::function<Bytes(replication::ApplyReply&)> say) {
  auto then = [done = std::move(call.done), say = std::move(say)](replication::ApplyReply& reply) {
    done(say(reply));
  };
  apply_and_note(session, call, plan, std::move(wanted), std::move(then));
}

void table_command(RedisSession& session, RedisCall&& call) {
  const RedisWord& word = *word_of(call.words[0]);
  auto step = step_of(word, call.words, session.scripts.cache);
  if (!step) return session.refuse(call, step.error().message);
  if (step->commands.empty()) return session.refuse(call, step->known.text);
  // A script from the cache was not admitted with the words that name it.
  const auto room =
      session.access.extend(session.caller, 0, word.is_script ? step->commands[0][1].size() : 0);
  if (!room) return session.refuse(call, error_line(room.error(), "no"));
  const bool writes = word.writes();
  const auto plan = session.plan(call, writes ? kv::Operation::Write : kv::Operation::Read);
  if (!plan) return;
  kv::Apply wanted{std::move(step->keys[0]), std::move(step->commands)};
  auto say = [step = std::move(*step), room = *room, out = session.answer(),
              writes](replication::ApplyReply& reply) mutable {
    if (reply.outcome == replication::Outcome::Ok) {
      return out.reply(reply_of(step, reply.replies)).take();
    }
    return out.error(writes || !reply.error ? error_line(reply) : error_line(*reply.error, ""))
        .take();
  };
  apply_commands(session, std::move(call), *plan, std::move(wanted), std::move(say));
}

std::vector<RedisRow> table_commands() {
  static const auto kByName = [] {
    std::map<std::string, const values::Row*> out;
    for (const values::Row& row : values::rows()) out.emplace(redis_name(row), &row);
    return out;
  }();
  std::vector<RedisRow> out;
  out.reserve(kByName.size());
  for (const auto& [name, row] : kByName) {
    const bool writes = row->effect != values::Effect::Reads;
    out.push_back({writes ? Right::Write : Right::Read,
                   {name, row->min_arguments + 2, std::min(row->max_arguments, kAnyNumber - 2) + 2,
                    kAnyNumber, writes ? RedisKind::ReadsAndWrites : RedisKind::Reads},
                   table_command,
                   name == row->name ? row->group : "parley",
                   row->help});
  }
  return out;
}

}  // namespace parley::api
