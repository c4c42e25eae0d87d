// Commands that change the expiry of a key, and leave its value as it is.
#include <utility>

#include "api/redis/redis_commands.h"
#include "api/redis/redis_times.h"
#include "values/expire_advice.h"

namespace parley::api {
namespace {

using replication::Outcome;
using replication::Touch;
using replication::WriteReply;

// What a command answers of the key that it found.
enum class Tells : std::uint8_t { Found, HadExpiry, Value };

void answer_touch(RedisSession& session, const RedisCall& call, Tells tells,
                  const WriteReply& reply, RespAnswer out) {
  const bool is_ok = reply.outcome == Outcome::Ok;
  const replication::Touched found = reply.touched.value_or(replication::Touched{});
  session.touched_bytes = found.bytes;
  if (is_ok && tells == Tells::Value && found.values > 1) {
    return session.refuse(call, conflict_line(found.values, "no"));
  }
  if (is_ok && tells == Tells::Value && found.type != ValueType::String) {
    const std::string advice = is_crdt(found.type) ? std::string(". ") + values::kExpireAdvice : "";
    return session.refuse(call, std::string(kWrongTypeLine) + advice);
  }
  if (is_ok && reply.replicas.empty()) {  // nothing had to be written
    session.keep_receipt(call.number, call.words[1], reply, "");
  } else {
    session.note(call.number, call.database, call.words[1], reply);
  }
  if (!is_ok) return call.done(out.error(error_line(reply)).take());
  const bool is_there = found.values > 0;
  if (tells == Tells::Value)
    return call.done((is_there ? out.bytes(found.value) : out.nothing()).take());
  call.done(out.number((tells == Tells::Found ? is_there : found.had_expiry) ? 1 : 0).take());
}

void touch_key(RedisSession& session, RedisCall&& call, const Result<Expiry>& expiry, Tells tells) {
  if (!expiry) return session.refuse(call, expiry.error().message);
  const auto plan = session.plan(call, kv::Operation::Write);
  if (!plan) return;
  kv::Write write{.key = call.words[1],
                  .expiry = *expiry,
                  .touch = tells == Tells::Value ? Touch::AndGet : Touch::Yes};
  auto then = [&session, call = std::move(call), tells, out = session.answer()](
                  const WriteReply& reply) { answer_touch(session, call, tells, reply, out); };
  session.access.write(*plan, std::move(write), session.alive.guard(std::move(then)));
}

void expire_command(RedisSession& session, RedisCall&& call) {
  if (call.words.size() > 3) return table_command(session, std::move(call));
  const auto expiry = expiry_of_expire(call.words, session.access.time().now());
  touch_key(session, std::move(call), expiry, Tells::Found);
}

void persist_command(RedisSession& session, RedisCall&& call) {
  touch_key(session, std::move(call), Expiry::never(), Tells::HadExpiry);
}

void getex_command(RedisSession& session, RedisCall&& call) {
  if (call.words.size() == 2) return get_command(session, std::move(call));
  const auto expiry = expiry_of_options(call.words, 2, session.access.time().now());
  touch_key(session, std::move(call), expiry, Tells::Value);
}

RedisRow expire_row(std::string_view name, const char* summary) {
  return {Right::Write,
          {name, 3, kAnyNumber, kAnyNumber, RedisKind::ReadsAndWrites},
          expire_command,
          "generic",
          summary};
}

}  // namespace

std::vector<RedisRow> expiry_commands() {
  return {
      expire_row("EXPIRE", "Sets the TTL of a key, in seconds."),
      expire_row("PEXPIRE", "Sets the TTL of a key, in milliseconds."),
      expire_row("EXPIREAT", "Sets when a key expires, in seconds since 1970."),
      expire_row("PEXPIREAT", "Sets when a key expires, in milliseconds since 1970."),
      {Right::Write,
       {"PERSIST", 2, 2, 1, RedisKind::ReadsAndWrites},
       persist_command,
       "generic",
       "Removes the expiry of a key."},
      {Right::Write,
       {"GETEX", 2, kAnyNumber, kAnyNumber, RedisKind::ReadsAndWrites},
       getex_command,
       "string",
       "Reads the value of a key, and sets its expiry."},
  };
}

}  // namespace parley::api
