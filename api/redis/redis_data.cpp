// Commands that read and write keys.
#include <algorithm>
#include <utility>

#include "api/redis/redis_commands.h"
#include "api/redis/redis_times.h"
#include "base/collection.h"
#include "base/last_to_expire.h"

namespace parley::api {
namespace {

using replication::Outcome;
using replication::ReadReply;
using replication::WriteReply;

// Keys of one command.
constexpr std::size_t kReadsAtOnce = 16, kWritesAtOnce = 64;

// What was read of one key.
struct Seen {
  std::size_t values = 0, bytes = 0;
  Bytes value;  // if there is one, and it is needed
  kv::TicketPtr room;
  WallTime expires = {};  // of the value that stays longest; 0: never
  std::int64_t ttl_ms = 0;
  ValueType type = ValueType::String;
};
// What a command needs of each key. For the last two it may have only one value.
enum class Needs : std::uint8_t { Presence, Length, Value };
using Say = void (*)(std::vector<Seen>& all, RespAnswer& out);

struct KeyReads {
  RedisCall call;
  kv::Plan plan;
  Needs needs;
  Say say;
  RespAnswer out;
  std::vector<Seen> seen = std::vector<Seen>(call.words.size() - 1);
  std::size_t begun = 0, ended = 0;
  bool failed = false;
};

Status take_read(RedisSession& session, Needs needs, ReadReply&& reply, Seen& seen) {
  if (reply.outcome != Outcome::Ok) {
    return reply.error.value_or(Error{ErrorCode::Unavailable, "failed"});
  }
  seen.values = reply.values.size();
  if (seen.values > 0) {
    const auto& last = last_to_expire(reply.values);
    seen.bytes = last.value.size();
    seen.expires = last.expires;
    seen.ttl_ms = last.ttl_ms;
    seen.type = last.type;
  }
  if (needs != Needs::Value || seen.values != 1 || seen.type != ValueType::String) return Done{};
  const auto room = session.access.extend(session.caller, 0, seen.bytes);
  if (!room) return room.error();
  seen.room = *room;
  seen.value = std::move(reply.values.front().value);
  return Done{};
}

void answer_reads(KeyReads& reads) {
  std::vector<Seen> all = std::move(reads.seen);
  for (const Seen& seen : all) {
    if (seen.values <= 1 || reads.needs == Needs::Presence) continue;
    return reads.call.done(reads.out.error(conflict_line(seen.values, "")).take());
  }
  reads.say(all, reads.out);
  reads.call.done(reads.out.take());
}

void read_more(RedisSession& session, const std::shared_ptr<KeyReads>& reads) {
  if (reads->begun == reads->seen.size()) return;
  const std::size_t i = reads->begun++;
  auto then = [&session, reads, i](ReadReply&& reply) {
    if (reads->failed) return;
    const bool is_gone = reply.error && session.was_flushed(reads->plan);
    const Status taken = is_gone
                             ? Status(Done{})
                             : take_read(session, reads->needs, std::move(reply), reads->seen[i]);
    reads->failed = !taken;
    if (!taken) return session.refuse(reads->call, error_line(taken.error(), ""));
    if (++reads->ended == reads->seen.size()) return answer_reads(*reads);
    read_more(session, reads);
  };
  session.access.restart_timeout(reads->plan);
  // In a later turn, since a pipeline is paced by what it has under way.
  session.access.read_later(reads->plan, reads->call.words[i + 1],
                            session.alive.guard(std::move(then)));
}

// Reads each key of the call, a few at a time. A read that fails is the answer to the call.
void read_each(RedisSession& session, RedisCall&& call, Needs needs, Say say) {
  const auto plan = session.plan(call, kv::Operation::Read);
  if (!plan) return;
  const auto reads =
      std::make_shared<KeyReads>(KeyReads{std::move(call), *plan, needs, say, session.answer()});
  for (std::size_t i = 0; i < kReadsAtOnce; ++i) read_more(session, reads);
}

void say_values(std::vector<Seen>& all, RespAnswer& out) {
  for (Seen& seen : all) {
    if (seen.values == 1 && seen.type == ValueType::String) {
      out.bytes(seen.value);
    } else {
      out.nothing();
    }
    seen = {};
  }
}

// Answers with the error if it is not.
bool is_string(const Seen& seen, RespAnswer& out) {
  if (seen.type != ValueType::String) out.error(kWrongTypeLine);
  return seen.type == ValueType::String;
}

void mget_command(RedisSession& session, RedisCall&& call) {
  read_each(session, std::move(call), Needs::Value,
            [](auto& all, auto& out) { say_values(all, out.array(all.size())); });
}

void exists_command(RedisSession& session, RedisCall&& call) {
  read_each(session, std::move(call), Needs::Presence, [](auto& all, auto& out) {
    out.number(std::ranges::count_if(all, [](const Seen& seen) { return seen.values > 0; }));
  });
}

void string_length_command(RedisSession& session, RedisCall&& call) {
  read_each(session, std::move(call), Needs::Length, [](auto& all, auto& out) {
    if (is_string(all[0], out)) out.number(static_cast<std::int64_t>(all[0].bytes));
  });
}

void type_command(RedisSession& session, RedisCall&& call) {
  read_each(session, std::move(call), Needs::Presence, [](auto& all, auto& out) {
    out.text(all[0].values > 0 ? parley::to_text(all[0].type) : "none");
  });
}

enum class Since : std::uint8_t { Now, Epoch };

template <Since Origin, std::int64_t UnitMillis>
void time_to_live_command(RedisSession& session, RedisCall&& call) {
  read_each(session, std::move(call), Needs::Presence, [](auto& all, auto& out) {
    const Seen& seen = all[0];
    const std::int64_t millis = Origin == Since::Now ? seen.ttl_ms : seen.expires.millis;
    out.number(seen.values == 0 ? -2 : millis == 0 ? -1 : (millis + UnitMillis / 2) / UnitMillis);
  });
}

// Keeps the receipt, and returns the error line; empty: it is ok.
std::string note_update(RedisSession& session, const RedisCall& call, const Bytes& key,
                        kv::Updated& updated) {
  using End = kv::Updated::End;
  WriteReply& reply = updated.reply;
  if (updated.end == End::ReadFailed) reply.error->message.insert(0, "the read before it failed: ");
  std::string trouble =
      updated.end == End::Conflict ? conflict_line(*updated.values_found, "no") : error_line(reply);
  if (updated.end == End::Sent) {
    session.note(call.number, call.database, key, reply);
  } else {
    reply.required = 0;
    session.keep_receipt(call.number, key, reply, trouble);
  }
  return trouble;
}

struct KeyWrites {
  RedisCall call;
  kv::Plan plan;
  std::map<Bytes, std::optional<Bytes>> waiting;  // no value: a delete
  Expiry expiry;
  std::size_t keys = waiting.size(), ok = 0, not_written = 0, unknown = 0;
  std::int64_t deleted = 0;
  std::string first = {};  // error line

  Bytes answer(RespAnswer out, bool deletes) const {
    if (first.empty()) return (deletes ? out.number(deleted) : out.text("OK")).take();
    return out.error(keys == 1 ? first : partial_line(ok, not_written, unknown, first)).take();
  }
};

void write_more(RedisSession& session, const std::shared_ptr<KeyWrites>& all) {
  if (all->waiting.empty()) return;
  // Each key has time of its own, until one fails: then all that is left has to end with it.
  if (all->first.empty()) session.access.restart_timeout(all->plan);
  auto next = all->waiting.extract(all->waiting.begin());
  const bool deletes = !next.mapped();
  auto then = [&session, all, key = next.key(), deletes](kv::Updated&& updated) {
    const std::string trouble = note_update(session, all->call, key, updated);
    if (all->first.empty()) all->first = trouble;
    const Outcome outcome = updated.reply.outcome;
    ++(outcome == Outcome::Ok        ? all->ok
       : outcome == Outcome::Unknown ? all->unknown
                                     : all->not_written);
    if (updated.values_found.value_or(1) > 0) ++all->deleted;
    if (all->ok + all->unknown + all->not_written < all->keys) return write_more(session, all);
    all->call.done(all->answer(session.answer(), deletes));
  };
  kv::Write write{std::move(next.key()), std::move(next.mapped())};
  write.expiry = all->expiry;
  session.access.update(session.caller, all->plan,
                        {std::move(write), kv::Replaces::OneValue, deletes},
                        session.alive.guard(std::move(then)));
}

// Not all at once, as Redis does it: each key is a write of its own.
void write_each(RedisSession& session, RedisCall&& call, bool has_values, Expiry expiry = {}) {
  const auto plan = session.plan(call, kv::Operation::Write);
  if (!plan) return;
  // Of a key that is named twice the last value counts.
  std::map<Bytes, std::optional<Bytes>> wanted;
  for (std::size_t i = 1; i < call.words.size(); ++i) {
    auto& value = wanted[std::move(call.words[i])];
    if (has_values) value = std::move(call.words[++i]);
  }
  const auto all =
      std::make_shared<KeyWrites>(KeyWrites{std::move(call), *plan, std::move(wanted), expiry});
  for (std::size_t i = 0; i < std::min(all->keys, kWritesAtOnce); ++i) write_more(session, all);
}

void set_command(RedisSession& session, RedisCall&& call) {
  if (call.words.size() == 3) return write_each(session, std::move(call), true);
  for (const std::string_view option : {"NX", "XX", "GET", "KEEPTTL"}) {
    if (has_set_option(call.words, option)) return table_command(session, std::move(call));
  }
  const auto expiry = expiry_of_options(call.words, 3, session.access.time().now());
  if (!expiry) return session.refuse(call, expiry.error().message);
  call.words.resize(3);
  write_each(session, std::move(call), true, *expiry);
}

void setex_command(RedisSession& session, RedisCall&& call) {
  const auto expiry = expiry_of_setex(call.words, session.access.time().now());
  if (!expiry) return session.refuse(call, expiry.error().message);
  call.words.erase(call.words.begin() + 2);
  write_each(session, std::move(call), true, *expiry);
}

void mset_command(RedisSession& session, RedisCall&& call) {
  if (call.words.size() % 2 == 0) return session.refuse(call, wrong_arguments("mset"));
  write_each(session, std::move(call), true);
}

void del_command(RedisSession& session, RedisCall&& call) {
  write_each(session, std::move(call), false);
}

}  // namespace

void get_command(RedisSession& session, RedisCall&& call) {
  read_each(session, std::move(call), Needs::Value, [](auto& all, auto& out) {
    if (is_string(all[0], out)) say_values(all, out);
  });
}

constexpr RedisRow kDataRows[] = {
    {Right::Read,
     {"GET", 2, 2, 1, RedisKind::Reads},
     get_command,
     "string",
     "Reads the value of a key."},
    {Right::Read,
     {"MGET", 2, kAnyNumber, 1, RedisKind::Reads},
     mget_command,
     "string",
     "Reads several keys, each by itself."},
    {Right::Read,
     {"EXISTS", 2, kAnyNumber, 1},
     exists_command,
     "generic",
     "Counts the keys that have a value."},
    {Right::Read,
     {"STRLEN", 2, 2, 1},
     string_length_command,
     "string",
     "Tells the length of a value."},
    {Right::Read,
     {"TYPE", 2, 2, 1},
     type_command,
     "generic",
     "Tells the type of a value, or none."},
    {Right::Read,
     {"TTL", 2, 2, 1},
     time_to_live_command<Since::Now, 1000>,
     "generic",
     "Tells in how many seconds a key expires."},
    {Right::Read,
     {"PTTL", 2, 2, 1},
     time_to_live_command<Since::Now, 1>,
     "generic",
     "Tells in how many milliseconds a key expires."},
    {Right::Read,
     {"EXPIRETIME", 2, 2, 1},
     time_to_live_command<Since::Epoch, 1000>,
     "generic",
     "Tells when a key expires, in seconds since 1970."},
    {Right::Read,
     {"PEXPIRETIME", 2, 2, 1},
     time_to_live_command<Since::Epoch, 1>,
     "generic",
     "Tells when a key expires, in milliseconds since 1970."},
    {Right::Write,
     {"SETEX", 4, 4, kAnyNumber, RedisKind::Writes},
     setex_command,
     "string",
     "Writes a value with a TTL in seconds."},
    {Right::Write,
     {"PSETEX", 4, 4, kAnyNumber, RedisKind::Writes},
     setex_command,
     "string",
     "Writes a value with a TTL in milliseconds."},
    {Right::Write,
     {"SET", 3, kAnyNumber, kAnyNumber, RedisKind::Writes},
     set_command,
     "string",
     "Writes a value, perhaps with an expiry or a condition."},
    {Right::Write,
     {"MSET", 3, kAnyNumber, 2, RedisKind::Writes},
     mset_command,
     "string",
     "Writes several keys, each by itself."},
    {Right::Write,
     {"DEL", 2, kAnyNumber, 1, RedisKind::Writes},
     del_command,
     "generic",
     "Deletes keys, each by itself."},
    {Right::Write,
     {"UNLINK", 2, kAnyNumber, 1, RedisKind::Writes},
     del_command,
     "generic",
     "Does what DEL does."},
};

std::vector<RedisRow> data_commands() { return {std::begin(kDataRows), std::end(kDataRows)}; }

}  // namespace parley::api
