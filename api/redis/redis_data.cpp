// RedisSession: keys and values.
#include <utility>

#include "api/redis/redis_session.h"
#include "api/server/kv_codec.h"

namespace parley::api {
namespace {

using replication::Outcome;
using replication::ReadReply;
using replication::WriteReply;

// Plain commands choose none of several values. `written`: empty for a read.
std::string conflict_line(std::size_t values, std::string_view written) {
  return "CONFLICT siblings=" + std::to_string(values) +
         (written.empty() ? "" : " written=" + std::string(written)) +
         ": read them with PARLEY.GET, and write with their context by PARLEY.SET";
}

// Keys of one command.
constexpr std::size_t kReadsAtOnce = 16, kWritesAtOnce = 64;

}  // namespace

struct RedisSession::Reads {
  Call call;
  Target target;
  bool keeps_values = false;
  std::function<void(std::vector<Seen>)> done;
  std::vector<Seen> seen;
  std::size_t begun = 0, left = 0;
  bool failed = false;
};

struct RedisSession::Writes {
  Target target;
  std::vector<std::pair<Bytes, std::optional<Bytes>>> wanted;  // no value: a delete
  std::function<void(const Writes&)> done;
  std::size_t begun = 0, left = 0, ok = 0, not_written = 0, unknown = 0;
  std::int64_t found = 0;
  std::string first;  // trouble
};

void RedisSession::read(const Target& target, const Bytes& key,
                        std::function<void(ReadReply)> done) {
  replication::ReadRequest request{target.keyspace, key, target.read, target.deadline};
  auto then = alive_.guard(std::move(done));
  request.at_once = target.read.kind == replication::Level::Kind::One;  // which costs less
  if (!request.at_once) return world_.coordinator.read(std::move(request), std::move(then));
  // The answer still waits for a later turn: a pipeline is paced by what it has under way.
  world_.coordinator.read(std::move(request),
                          [&loop = world_.loop, then = std::move(then)](ReadReply reply) mutable {
                            loop.post([then = std::move(then), reply = std::move(reply)]() mutable {
                              then(std::move(reply));
                            });
                          });
}

void RedisSession::read_each(Call&& call, bool keeps_values,
                             std::function<void(std::vector<Seen>)> done) {
  const auto to = target(call);
  if (!to) return;
  const auto reads = std::make_shared<Reads>();
  reads->left = call.words.size() - 1;
  reads->seen.resize(reads->left);
  reads->call = std::move(call);
  reads->target = *to;
  reads->keeps_values = keeps_values;
  reads->done = std::move(done);
  for (std::size_t i = 0; i < kReadsAtOnce; ++i) read_more(reads);
}

void RedisSession::read_more(const std::shared_ptr<Reads>& reads) {
  if (reads->failed || reads->begun == reads->seen.size()) return;
  const std::size_t i = reads->begun++;
  reads->target.deadline = world_.loop.now() + timeout_of(0, world_.options);
  read(reads->target, reads->call.words[i + 1],
       [this, reads, i](const ReadReply& reply) { take_read(reads, i, reply); });
}

void RedisSession::take_read(const std::shared_ptr<Reads>& reads, std::size_t i,
                             const ReadReply& reply) {
  if (reads->failed) return;
  std::optional<Error> error;
  if (reply.outcome != Outcome::Ok) {
    error = reply.error.value_or(Error{ErrorCode::Unavailable, "failed"});
  }
  Seen& seen = reads->seen[i];
  seen.values = reply.values.size();
  if (seen.values > 0) seen.bytes = reply.values.front().value.size();
  if (reads->keeps_values && seen.values == 1) {
    const auto room = gate_.extend(calls_, 0, seen.bytes);
    if (room) seen.room = *room;
    if (room) seen.value = reply.values.front().value;
    if (!room) error = room.error();
  }
  if (error) {
    reads->failed = true;
    return refuse(reads->call, error_line(*error, ""));
  }
  if (--reads->left == 0) return reads->done(std::move(reads->seen));
  read_more(reads);
}

void RedisSession::get(Call&& call) {
  auto done = call.done;
  read_each(std::move(call), true, [out = answer(), done](const std::vector<Seen>& all) mutable {
    const Seen& seen = all.front();
    if (seen.values > 1) return done(out.error(conflict_line(seen.values, "")).take());
    done(seen.values == 1 ? out.bytes(seen.value).take() : out.nothing().take());
  });
}

void RedisSession::mget(Call&& call) {
  auto done = call.done;
  read_each(std::move(call), true, [out = answer(), done](std::vector<Seen> all) mutable {
    for (const Seen& seen : all) {
      if (seen.values > 1) return done(out.error(conflict_line(seen.values, "")).take());
    }
    out.array(all.size());
    for (Seen& seen : all) {
      if (seen.values == 1) {
        out.bytes(seen.value);
      } else {
        out.nothing();
      }
      seen = {};
    }
    done(out.take());
  });
}

void RedisSession::exists(Call&& call) {
  auto done = call.done;
  read_each(std::move(call), false, [out = answer(), done](const std::vector<Seen>& all) mutable {
    std::int64_t found = 0;
    for (const Seen& seen : all) found += seen.values > 0 ? 1 : 0;
    done(out.number(found).take());
  });
}

void RedisSession::string_length(Call&& call) {
  auto done = call.done;
  read_each(std::move(call), false, [out = answer(), done](const std::vector<Seen>& all) mutable {
    const Seen& seen = all.front();
    if (seen.values > 1) return done(out.error(conflict_line(seen.values, "")).take());
    done(out.number(static_cast<std::int64_t>(seen.bytes)).take());
  });
}

void RedisSession::type(Call&& call) {
  auto done = call.done;
  read_each(std::move(call), false, [out = answer(), done](const std::vector<Seen>& all) mutable {
    done(out.text(all.front().values > 0 ? "string" : "none").take());
  });
}

// Nothing expires: -1 is Redis's word for that, and -2 for a key that is not there.
void RedisSession::time_to_live(Call&& call) {
  auto done = call.done;
  read_each(std::move(call), false, [out = answer(), done](const std::vector<Seen>& all) mutable {
    done(out.number(all.front().values > 0 ? -1 : -2).take());
  });
}

void RedisSession::persist(Call&& call) { call.done(answer().number(0).take()); }

void RedisSession::write_now(const Target& target, const Bytes& key, std::optional<Bytes> value,
                             const Bytes& context, std::function<void(Written)> done) {
  replication::WriteRequest request;
  request.keyspace = target.keyspace;
  request.key = key;
  request.value = std::move(value);
  request.level = target.write;
  if (!context.empty()) request.context = context;
  request.durability = target.durability;
  request.deadline = target.deadline;
  world_.coordinator.write(std::move(request),
                           alive_.guard([this, number = target.number, key,
                                         done = std::move(done)](const WriteReply& reply) {
                             note(number, key, reply);
                             done({reply.outcome, true, error_line(reply)});
                           }));
}

// Where a key may have several values a write replaces the one that it finds, and to delete one
// tells whether there was any.
void RedisSession::write(const Target& target, const Bytes& key, std::optional<Bytes> value,
                         std::function<void(Written)> done) {
  if (!target.merges && value) return write_now(target, key, std::move(value), {}, std::move(done));
  Target before = target;
  before.read = target.write;
  read(before, key,
       [this, target, key, value = std::move(value),
        done = std::move(done)](const ReadReply& seen) mutable {
         const bool any = target.write.kind == replication::Level::Kind::Any;
         const bool failed = seen.outcome != Outcome::Ok;
         const auto told = [&](Outcome outcome, bool found, const std::string& trouble) {
           WriteReply reply = refused_write({}, target.write);
           reply.outcome = outcome;
           keep_receipt(target.number, key, reply, trouble);
           done({outcome, found, trouble});
         };
         if (failed && any && seen.error && seen.error->code == ErrorCode::Unavailable) {
           return write_now(target, key, std::move(value), {}, std::move(done));
         }
         if (failed) {
           Error error = seen.error.value_or(Error{ErrorCode::Unavailable, "failed"});
           error.message = "the read before it failed: " + error.message;
           return told(Outcome::NotWritten, false, error_line(error, "no"));
         }
         if (seen.values.size() > 1) {
           return told(Outcome::NotWritten, true, conflict_line(seen.values.size(), "no"));
         }
         // The last writer may still be on its way: then the delete is later than that.
         if (!value && !seen.found && target.merges) return told(Outcome::Ok, false, "");
         auto with_found = [found = seen.found, done = std::move(done)](Written written) {
           written.found = found;
           done(std::move(written));
         };
         write_now(target, key, std::move(value), target.merges ? seen.context : Bytes(),
                   std::move(with_found));
       });
}

void RedisSession::set(Call&& call) {
  if (call.words.size() > 3) {
    return refuse(call, why_not_set(capitals(call.words[3].substr(0, 16))));
  }
  const auto to = target(call);
  if (!to) return;
  write(*to, call.words[1], std::move(call.words[2]),
        [out = answer(), done = std::move(call.done)](const Written& written) mutable {
          done(written.trouble.empty() ? out.text("OK").take() : out.error(written.trouble).take());
        });
}

// Not all at once, as Redis does it: each key is a write of its own.
void RedisSession::write_each(Call&& call, std::size_t step, bool counts) {
  const auto to = target(call);
  if (!to) return;
  // Of a key that is named twice the last value counts.
  std::map<Bytes, std::optional<Bytes>> wanted;
  for (std::size_t i = 1; i < call.words.size(); i += step) {
    auto& value = wanted[call.words[i]];
    if (step == 2) value = std::move(call.words[i + 1]);
  }
  const auto writes = std::make_shared<Writes>();
  writes->target = *to;
  writes->left = wanted.size();
  for (auto& [key, value] : wanted) writes->wanted.emplace_back(key, std::move(value));
  writes->done = [out = answer(), done = call.done, counts](const Writes& all) mutable {
    if (all.first.empty()) {
      return done(counts ? out.number(all.found).take() : out.text("OK").take());
    }
    if (all.wanted.size() == 1) return done(out.error(all.first).take());
    done(out.error(partial_line(all.ok, all.not_written, all.unknown, all.first)).take());
  };
  for (std::size_t i = 0; i < kWritesAtOnce; ++i) write_more(writes);
}

void RedisSession::write_more(const std::shared_ptr<Writes>& writes) {
  if (writes->begun == writes->wanted.size()) return;
  // Each key has time of its own, until one fails: then all that is left has to end with it.
  if (writes->first.empty()) {
    writes->target.deadline = world_.loop.now() + timeout_of(0, world_.options);
  }
  auto& [key, value] = writes->wanted[writes->begun++];
  write(writes->target, key, std::move(value), [this, writes](const Written& written) {
    (written.outcome == Outcome::Ok           ? writes->ok
     : written.outcome == Outcome::NotWritten ? writes->not_written
                                              : writes->unknown) += 1;
    writes->found += written.found ? 1 : 0;
    if (writes->first.empty()) writes->first = written.trouble;
    if (--writes->left == 0) return writes->done(*writes);
    write_more(writes);
  });
}

void RedisSession::mset(Call&& call) {
  if (call.words.size() % 2 == 0) {
    return refuse(call, "ERR wrong number of arguments for 'mset' command");
  }
  write_each(std::move(call), 2, false);
}

void RedisSession::del(Call&& call) { write_each(std::move(call), 1, true); }

}  // namespace parley::api
