// RedisSession: on how many disks the writes of its client are.
#include <algorithm>
#include <limits>
#include <utility>

#include "api/redis/redis_session.h"
#include "replication/version/context_token.h"

namespace parley::api {

using replication::ReadReply;

namespace {

// Copies, where a client wants so many beside that of the server that it asks.
std::size_t and_the_first(std::size_t others) {
  constexpr std::size_t kMost = 1000;  // no key has as many
  return others == 0 ? 0 : std::min(others, kMost) + 1;
}

}  // namespace

struct RedisSession::Waiting {
  Call call;
  Target target;
  WrittenCopies copies;
  std::size_t left = 0;  // questions
  std::function<Bytes(std::size_t)> say;
};

// A read from so many replicas answers when as many have what it found. All questions are asked at
// once: if a replica is silent until the end, it is known by then how many others have the writes.
void RedisSession::count_copies(Call&& call, std::size_t wanted, std::size_t millis,
                                std::function<Bytes(std::size_t copies)> say) {
  was_waited_ = true;
  const auto questions = copies_.questions(wanted);
  if (questions.empty()) return call.done(say(copies_.least()));
  const auto to = target(call);
  if (!to) return;
  const auto waiting = std::make_shared<Waiting>(
      Waiting{std::move(call), *to, copies_, questions.size(), std::move(say)});
  constexpr std::size_t kMillisMost = std::numeric_limits<std::uint32_t>::max();
  const auto patience = static_cast<std::uint32_t>(std::min(millis, kMillisMost));
  waiting->target.deadline = world_.loop.now() + timeout_of(patience, world_.options);
  for (const auto& question : questions) look_for(waiting, question);
}

void RedisSession::look_for(const std::shared_ptr<Waiting>& waiting,
                            const WrittenCopies::Question& question) {
  Target from = waiting->target;
  from.read = {replication::Level::Kind::Number, static_cast<std::uint32_t>(question.copies)};
  read(from, question.key, [this, waiting, question](const ReadReply& reply) {
    const auto view = world_.view();
    const auto seen = view ? replication::open_context(view->cluster_key, waiting->target.keyspace,
                                                       question.key, reply.context)
                           : Result<replication::CausalContext>(Error{});
    const bool is_there = reply.agreed + reply.repaired >= question.copies && seen &&
                          waiting->copies.are_in(seen->vector, question.key);
    if (is_there) waiting->copies.found(question);
    // A write may still be on its way to the replicas that were asked, or a replica to come back.
    constexpr Duration kPause = 20ms;
    const Instant again = world_.loop.now() + kPause;
    if (!is_there && again < waiting->target.deadline) {
      world_.loop.start_timer(
          again, alive_.guard([this, waiting, question] { look_for(waiting, question); }));
      return;
    }
    if (--waiting->left > 0) return;
    if (was_waited_) copies_ = waiting->copies;  // for the next time
    waiting->call.done(waiting->say(waiting->copies.least()));
  });
}

// WAIT replicas milliseconds
void RedisSession::wait(Call&& call) {
  const auto wanted = number_of(call.words[1]), millis = number_of(call.words[2]);
  if (!wanted || !millis) return refuse(call, "ERR value is not an integer or out of range");
  const auto say = [out = answer()](std::size_t copies) mutable {
    return out.number(static_cast<std::int64_t>(copies > 0 ? copies - 1 : 0)).take();
  };
  count_copies(std::move(call), and_the_first(*wanted), *millis, say);
}

// WAITAOF own replicas milliseconds: also whether there is any copy at all.
void RedisSession::wait_for_disks(Call&& call) {
  const auto own = number_of(call.words[1]), others = number_of(call.words[2]),
             millis = number_of(call.words[3]);
  if (!own || *own > 1 || !others || !millis) {
    return refuse(call, "ERR value is not an integer or out of range");
  }
  const auto say = [out = answer()](std::size_t copies) mutable {
    const auto all = static_cast<std::int64_t>(copies);
    const std::int64_t first = std::min<std::int64_t>(all, 1);
    return out.array(2).number(first).number(all - first).take();
  };
  count_copies(std::move(call), std::max(*own, and_the_first(*others)), *millis, say);
}

}  // namespace parley::api
