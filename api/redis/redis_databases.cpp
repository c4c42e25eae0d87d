// Databases. Their numbers choose levels, or keyspaces if the cluster is set to redis-compat.
#include <utility>

#include "api/redis/redis_commands.h"
#include "membership/layout/keyspace_edits.h"

namespace parley::api {
namespace {

using membership::kRedisDatabases;
using membership::redis_keyspace;

// A node that does not know the setting yet takes every number that may be right, because after
// a refusal some clients go on in database 0.
void select_command(RedisSession& session, RedisCall&& call) {
  const std::optional<bool> compat = session.redis_compat();
  const auto number = number_of(call.words[1]);
  if (!number || *number >= (compat.value_or(true) ? kRedisDatabases : kLevelDatabases)) {
    return session.refuse(call, "ERR DB index is out of range");
  }
  RedisTerms& terms = session.terms;
  terms.database = static_cast<unsigned>(*number);
  terms.has_own_keyspace = false;  // until resolve_database()
  terms.keyspace = redis_keyspace(0);
  if (!compat.value_or(false)) {
    terms.read = terms.write = std::nullopt;
    terms.durability = storage::Durability::Fsync;
  }
  call.done(session.answer().text("OK").take());
}

void flush(RedisSession& session, RedisCall&& call, unsigned first, unsigned last) {
  const std::string mode = call.words.size() > 1 ? capitals(call.words[1]) : "SYNC";
  if (call.words.size() > 2 || (mode != "SYNC" && mode != "ASYNC")) {
    return session.refuse(call, "ERR syntax error");
  }
  std::set<std::string> keyspaces;
  for (unsigned one = first; one <= last; ++one) keyspaces.insert(redis_keyspace(one));
  auto then = [&session, call = std::move(call), first, last](const Status& status) {
    replication::WriteReply reply;
    if (status) {
      reply.outcome = replication::Outcome::Ok;
      for (unsigned one = first; one <= last; ++one) session.copies.flushed(one);
    } else {
      reply.error = status.error();
      if (status.error().code == ErrorCode::Unknown) reply.outcome = replication::Outcome::Unknown;
    }
    const std::string trouble = error_line(reply);
    session.keep_receipt(call.number, {}, reply, trouble);
    RespAnswer out = session.answer();
    call.done((status ? out.text("OK") : out.error(trouble)).take());
  };
  session.access.truncate(*session.caller, std::move(keyspaces),
                          session.alive.guard(std::move(then)));
}

void flush_database_command(RedisSession& session, RedisCall&& call) {
  const unsigned database = call.database;
  flush(session, std::move(call), database, database);
}

void flush_all_command(RedisSession& session, RedisCall&& call) {
  flush(session, std::move(call), 0, kRedisDatabases - 1);
}

}  // namespace

DatabaseState resolve_database(RedisSession& session) {
  RedisTerms& terms = session.terms;
  if (terms.database == 0) return DatabaseState::Usable;
  const auto view = session.access.view();
  if (!view) return DatabaseState::Usable;  // no plan is made then
  const bool compat = (*view)->redis_compat;
  if (std::exchange(terms.has_own_keyspace, compat) != compat) {
    terms.keyspace = redis_keyspace(compat ? terms.database : 0);
  }
  if (!compat)
    return terms.database < kLevelDatabases ? DatabaseState::Usable : DatabaseState::OutOfRange;
  return (*view)->keyspace(terms.keyspace) != nullptr ? DatabaseState::Usable
                                                      : DatabaseState::Unused;
}

// Reads wait for this too. Without a majority this node cannot know that the database is empty:
// others may have created it, and acknowledged writes.
void create_database_and_run(RedisSession& session, RedisCall&& call, RedisRun run) {
  auto then = [&session, call = std::move(call), run](const Status& created) mutable {
    session.awaits_keyspace = false;
    if (created) return run(session, std::move(call));
    session.refuse(call, error_line(created.error(), call.number > 0 ? "no" : ""));
  };
  session.awaits_keyspace = true;
  session.access.create_database(*session.caller, session.terms.keyspace,
                                 session.alive.guard(std::move(then)));
}

std::vector<RedisRow> database_commands() {
  return {
      {Right::Login,
       {"SELECT", 2, 2, 0, RedisKind::Steers},
       select_command,
       "connection",
       "Chooses levels by a number, or a keyspace if the cluster is set to redis-compat."},
      {Right::Write,
       {"FLUSHDB", 1, kAnyNumber, 0, RedisKind::Flushes},
       flush_database_command,
       "server",
       "Empties the selected database."},
      {Right::Write,
       {"FLUSHALL", 1, kAnyNumber, 0, RedisKind::Flushes},
       flush_all_command,
       "server",
       "Empties all databases, and no other keyspace."},
  };
}

}  // namespace parley::api
