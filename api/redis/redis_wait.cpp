// Commands that tell on how many disks the writes of their client are.
#include <algorithm>
#include <limits>
#include <utility>

#include "api/redis/redis_commands.h"
#include "membership/layout/keyspace_edits.h"
#include "replication/version/context_token.h"

namespace parley::api {

using replication::ReadReply;

namespace {

// Copies, where a client wants so many beside that of the server that it asks.
std::size_t and_the_first(std::size_t others) {
  constexpr std::size_t kMost = 1000;  // no key has as many
  return others == 0 ? 0 : std::min(others, kMost) + 1;
}

struct Waiting {
  RedisCall call;
  std::map<unsigned, kv::Plan> plans;  // by database
  WrittenCopies copies;
  std::size_t left = 0;  // questions
  std::function<Bytes(std::size_t)> say;
};

void look_for(RedisSession& session, const std::shared_ptr<Waiting>& waiting,
              const WrittenCopies::Question& question) {
  kv::Plan from = waiting->plans.at(question.name.database);
  from.level = {replication::Level::Kind::Number, static_cast<std::uint32_t>(question.copies)};
  from.wants_whole_context = true;  // A cut one may lack a write that has been replaced.
  auto then = [&session, waiting, question](const ReadReply& reply) {
    const kv::Plan& plan = waiting->plans.at(question.name.database);
    const auto view = session.access.view();
    const auto seen = view ? replication::open_context((*view)->cluster_key, plan.keyspace,
                                                       question.name.key, reply.context)
                           : Result<replication::CausalContext>(Error{});
    const bool is_there = reply.agreed + reply.repaired >= question.copies && seen &&
                          waiting->copies.are_in(seen->vector, question.name);
    if (is_there) waiting->copies.found(question);
    // A write may still be on its way to the replicas that were asked, or a replica to come back.
    constexpr Duration kPause = 20ms;
    const Instant again = session.access.loop().now() + kPause;
    if (!is_there && again < plan.deadline) {
      session.access.loop().start_timer(again, session.alive.guard([&session, waiting, question] {
        look_for(session, waiting, question);
      }));
      return;
    }
    if (--waiting->left > 0) return;
    if (session.was_waited) session.copies = waiting->copies;  // for the next time
    waiting->call.done(waiting->say(waiting->copies.least()));
  };
  session.access.read_later(from, question.name.key, session.alive.guard(std::move(then)));
}

// A read from so many replicas answers when as many have what it found. All questions are asked at
// once: if a replica is silent until the end, it is known by then how many others have the writes.
void count_copies(RedisSession& session, RedisCall&& call, std::size_t wanted, std::size_t millis,
                  std::function<Bytes(std::size_t copies)> say) {
  session.was_waited = true;
  const auto questions = session.copies.questions(wanted);
  if (questions.empty()) return call.done(say(session.copies.least()));
  constexpr std::size_t kMillisMost = std::numeric_limits<std::uint32_t>::max();
  const auto timeout = kv::timeout_in_ms(static_cast<std::uint32_t>(std::min(millis, kMillisMost)));
  std::map<unsigned, kv::Plan> plans;
  for (const auto& question : questions) {
    const unsigned database = question.name.database;
    if (plans.contains(database)) continue;
    const auto plan = session.plan_in(membership::redis_keyspace(database), call,
                                      kv::Operation::Read, {.timeout = timeout});
    if (!plan) return;
    plans.emplace(database, *plan);
  }
  const auto waiting = std::make_shared<Waiting>(
      Waiting{std::move(call), std::move(plans), session.copies, questions.size(), std::move(say)});
  for (const auto& question : questions) look_for(session, waiting, question);
}

// WAIT replicas milliseconds
void wait_command(RedisSession& session, RedisCall&& call) {
  const auto wanted = number_of(call.words[1]), millis = number_of(call.words[2]);
  if (!wanted || !millis)
    return session.refuse(call, "ERR value is not an integer or out of range");
  const auto say = [out = session.answer()](std::size_t copies) mutable {
    return out.number(static_cast<std::int64_t>(copies > 0 ? copies - 1 : 0)).take();
  };
  count_copies(session, std::move(call), and_the_first(*wanted), *millis, say);
}

// WAITAOF own replicas milliseconds: also whether there is any copy at all.
void wait_for_disks_command(RedisSession& session, RedisCall&& call) {
  const auto own = number_of(call.words[1]), others = number_of(call.words[2]),
             millis = number_of(call.words[3]);
  if (!own || *own > 1 || !others || !millis) {
    return session.refuse(call, "ERR value is not an integer or out of range");
  }
  const auto say = [out = session.answer()](std::size_t copies) mutable {
    const auto all = static_cast<std::int64_t>(copies);
    const std::int64_t first = std::min<std::int64_t>(all, 1);
    return out.array(2).number(first).number(all - first).take();
  };
  count_copies(session, std::move(call), std::max(*own, and_the_first(*others)), *millis, say);
}

}  // namespace

std::vector<RedisRow> wait_commands() {
  return {
      {Right::Read,
       {"WAIT", 3, 3, 0, RedisKind::Waits},
       wait_command,
       "generic",
       "Tells how many disks beyond the first have the last writes."},
      {Right::Read,
       {"WAITAOF", 4, 4, 0, RedisKind::Waits},
       wait_for_disks_command,
       "generic",
       "Tells how many disks have the last writes."},
  };
}

}  // namespace parley::api
