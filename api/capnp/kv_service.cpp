#include "api/capnp/kv_service.h"

#include <capnp/any.h>
#include <kj/debug.h>

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "api/capnp/kv_codec.h"
#include "api/schema/client_codec.h"
#include "base/superseded.h"
#include "runtime/kj/later.h"

namespace parley::api {

namespace {

using replication::ReadReply;
using replication::WriteReply;

// Of getMany (parley.capnp). One key's values may be more, and are then read by get().
constexpr std::size_t kReplyBytesMost = 7_MiB;

// The replies of one batch, once all are in. `begin` is given each index and its callback.
template <typename Reply, typename Begin>
kj::Promise<std::vector<Reply>> gather(unsigned items, const kv::TicketPtr& ticket, Begin begin) {
  struct Batch {
    std::vector<Reply> replies;
    std::size_t left;
    kv::TicketPtr ticket;
    std::function<void(std::vector<Reply>)> done;
  };
  return runtime::later<std::vector<Reply>>([&](auto done) {
    const auto batch =
        std::make_shared<Batch>(Batch{std::vector<Reply>(items), items, ticket, std::move(done)});
    for (unsigned i = 0; i < items; ++i) {
      begin(i, [batch, i](Reply reply) {
        batch->replies[i] = std::move(reply);
        if (--batch->left > 0) return;
        batch->ticket->answered();
        batch->done(std::move(batch->replies));
      });
    }
  });
}

// The items of one putMany that are not superseded. Those behind a delete that reads their key wait
// for it, or that read might see them.
class BulkWrites {
 public:
  BulkWrites(const KvCalls& calls, const kv::Plan& plan) : calls_(calls), plan_(plan) {}

  void start(kv::Write&& write, bool deletes_all, kv::Access::Then<WriteReply> done) {
    if (deletes_all && plan_.keeps_siblings) {
      const auto queue = behind_[write.key] = std::make_shared<Queue>();
      return calls_.delete_all(plan_, std::move(write), [queue, done](WriteReply reply) {
        done(std::move(reply));
        for (const auto& next : std::exchange(*queue, {})) next();
      });
    }
    const auto found = behind_.find(write.key);
    if (found == behind_.end())
      return calls_.access().write(plan_, std::move(write), std::move(done));
    found->second->emplace_back(
        [calls = calls_, plan = plan_, write = std::move(write), done = std::move(done)]() mutable {
          if (calls.state()->open) calls.access().write(plan, std::move(write), std::move(done));
        });
  }

 private:
  using Queue = std::vector<std::function<void()>>;
  const KvCalls& calls_;
  const kv::Plan& plan_;
  std::map<Bytes, std::shared_ptr<Queue>> behind_;  // by the keys of such deletes
};

// The values of one getMany count as they come, and those that cannot be sent are not kept.
struct GatheredValues {
  std::vector<kv::TicketPtr> rooms;
  std::size_t bytes = 0;
  bool is_full = false;

  void add(const KvCalls& calls, ReadReply& reply) {
    const bool was_left_out = is_full && reply.error && reply.error->code == ErrorCode::Overloaded;
    const std::size_t more = reply_bytes(reply);
    if (was_left_out || bytes + more > kReplyBytesMost) {
      is_full = is_full || more <= kReplyBytesMost;
      reply =
          kv::refused_read({ErrorCode::Overloaded, "no more room in this reply", 1}, reply.level);
    } else if (const auto room = calls.access().extend(calls.caller(), 0, more)) {
      rooms.push_back(*room);
      bytes += more;
    } else {
      reply = kv::refused_read(room.error(), reply.level);
    }
  }
};

// A list that is refused is not copied, so it counts as nothing.
std::size_t token_bytes(capnp::List<capnp::Data>::Reader tokens) {
  if (!check_at_least(tokens)) return 0;
  std::size_t bytes = 0;
  for (const auto token : tokens) bytes += token.size();
  return bytes;
}

Status check_batch(std::size_t items, std::size_t bytes) {
  if (items > client::kBatchItemsMost) {
    return Error{ErrorCode::TooLarge,
                 "a batch of " + std::to_string(items) + " items; the maximum is " +
                     std::to_string(client::kBatchItemsMost),
                 0};
  }
  if (items > 1 && bytes > client::kBatchBytesMost) {
    return Error{ErrorCode::TooLarge,
                 "a batch of " + std::to_string(bytes) + " bytes; the maximum is " +
                     std::to_string(client::kBatchBytesMost),
                 0};
  }
  return Done{};
}

}  // namespace

template <typename Context>
kj::Promise<void> KvService::write(Context context, bool is_delete) {
  calls_.state()->require_open();
  const auto params = context.getParams();
  return start_write(context, calls_.read_write(params.getWrite(), is_delete, params.getOptions()));
}

template <typename Context>
kj::Promise<void> KvService::start_write(Context context, KvCalls::Write call) {
  auto reply = runtime::later<WriteReply>(
      [&](auto done) { calls_.start(std::move(call), std::move(done)); });
  context.releaseParams();
  return reply.then([context](WriteReply&& done) mutable {
    write_result(done, context.getResults(room_for(reply_bytes(done))).initResult());
  });
}

kj::Promise<void> KvService::put(PutContext context) { return write(context, false); }
kj::Promise<void> KvService::delete_(DeleteContext context) { return write(context, true); }
kj::Promise<void> KvService::putExpiring(PutExpiringContext context) {
  return write(context, false);
}

kj::Promise<void> KvService::expire(ExpireContext context) {
  calls_.state()->require_open();
  const auto params = context.getParams();
  KvCalls::Write call{
      {calls_.plan(params.getOptions()),
       {.key = client::bytes_of(params.getKey()), .touch = replication::Touch::Yes}}};
  if (const auto expiry = client::read_expiry(params.getExpiry())) {
    call.argument.expiry = *expiry;
  } else {
    call.plan = expiry.error();
  }
  return start_write(context, std::move(call));
}

kj::Promise<void> KvService::apply(ApplyContext context) {
  calls_.state()->require_open();
  auto reply = runtime::later<replication::ApplyReply>([&](auto done) {
    calls_.start_apply(calls_.read_apply(context.getParams()), std::move(done));
  });
  context.releaseParams();
  return reply.then([context](replication::ApplyReply&& done) mutable {
    write_result(done, context.getResults(room_for(reply_bytes(done))).initResult());
  });
}

kj::Promise<void> KvService::batch(BatchContext context) {
  calls_.state()->require_open();
  auto reply = runtime::later<replication::BatchReply>([&](auto done) {
    calls_.start_batch(calls_.read_batch(context.getParams()), std::move(done));
  });
  context.releaseParams();
  return reply.then([context](replication::BatchReply&& done) mutable {
    write_result(done, context.getResults(room_for(reply_bytes(done))).initResult());
  });
}

kj::Promise<void> KvService::get(GetContext context) {
  calls_.state()->require_open();
  const auto params = context.getParams();
  auto reply = runtime::later<ReadReply>([&](auto done) {
    calls_.start(calls_.read_get(params.getKey(), params.getOptions()), std::move(done));
  });
  context.releaseParams();
  return reply.then([context](ReadReply&& done) mutable {
    write_result(done, context.getResults(room_for(reply_bytes(done))).initResult());
  });
}

template <typename Context>
kj::Promise<void> KvService::write_many(Context context) {
  calls_.state()->require_open();
  const auto params = context.getParams();
  const auto writes = params.getWrites();
  const unsigned items = writes.size();
  // Before a look at any item: the count itself may be hostile.
  if (const Status sound = check_batch(items, 0); !sound) return refuse(context, sound.error());
  std::size_t bytes = 0;
  for (const auto write : writes) {
    bytes += write.getKey().size() + write.getValue().size() + write.getContext().size();
  }
  if (const Status sound = check_batch(items, bytes); !sound) return refuse(context, sound.error());
  auto plan = calls_.plan(params.getOptions()).plan;
  if (!plan) return refuse(context, plan.error());
  if (plan->options.at_least) return refuse(context, at_least_needs_one_key());
  const auto ticket = calls_.access().admit(calls_.caller(), items, bytes);
  if (!ticket) return refuse(context, ticket.error());
  if (items == 0) return kj::READY_NOW;

  plan->options.trace = false;  // the traces of a batch have no room in one message
  const auto key_of = [&](std::size_t i) {
    return client::view_of(writes[client::count(i)].getKey());
  };
  const auto deletes_all = [&](std::size_t i) {
    const auto write = writes[client::count(i)];
    return write.getIsDelete() && !write.hasContext();
  };
  const Superseded superseded = find_superseded(items, key_of, deletes_all);
  BulkWrites bulk(calls_, *plan);
  auto all = gather<WriteReply>(items, *ticket, [&](unsigned i, auto done) {
    if (superseded.contains(i)) return done({});
    kv::Write one;
    const Status read = read_write(writes[i], writes[i].getIsDelete(), one);
    if (!read) return done(kv::refused_write(read.error(), plan->level));
    bulk.start(std::move(one), deletes_all(i), std::move(done));
  });
  context.releaseParams();
  return all.then([context, superseded](std::vector<WriteReply>&& replies) mutable {
    for (const auto& [earlier, later] : superseded) replies[earlier] = replies[later];
    std::size_t room = 0;
    for (const WriteReply& reply : replies) room += reply_bytes(reply);
    auto results =
        context.getResults(room_for(room)).initResults(static_cast<unsigned>(replies.size()));
    for (unsigned i = 0; i < replies.size(); ++i) write_result(replies[i], results[i]);
  });
}

kj::Promise<void> KvService::putMany(PutManyContext context) { return write_many(context); }
kj::Promise<void> KvService::putManyExpiring(PutManyExpiringContext context) {
  return write_many(context);
}

kj::Promise<void> KvService::getMany(GetManyContext context) {
  calls_.state()->require_open();
  const auto params = context.getParams();
  const auto keys = params.getKeys();
  const unsigned items = keys.size();
  if (const Status sound = check_batch(items, 0); !sound) return refuse(context, sound.error());
  std::size_t bytes = 0;
  for (const auto key : keys) bytes += key.size();
  const auto tokens = params.getAtLeast();
  if (tokens.size() != 0 && tokens.size() != items)
    return refuse(context, invalid("atLeast must be empty, or have a list for each key"));
  for (const auto of_key : tokens) bytes += token_bytes(of_key);
  if (const Status sound = check_batch(items, bytes); !sound) return refuse(context, sound.error());
  auto plan = calls_.plan_get(params.getOptions(), tokens.size() > 0).plan;
  if (!plan) return refuse(context, plan.error());
  if (params.getOptions().getAtLeast().size() > 0) return refuse(context, at_least_needs_one_key());
  const auto ticket = calls_.access().admit(calls_.caller(), items, bytes);
  if (!ticket) return refuse(context, ticket.error());
  if (items == 0) return kj::READY_NOW;

  plan->options.trace = plan->options.others_left = false;
  const auto values = std::make_shared<GatheredValues>();
  plan->is_unwanted = &values->is_full;
  auto all = gather<ReadReply>(items, *ticket, [&](unsigned i, auto done) {
    if (tokens.size() > 0) {
      const Status read =
          read_at_least(tokens[i], !params.getOptions().getOrLevel().isDefault(), plan->options);
      if (!read) return done(kv::refused_read(read.error(), plan->level));
    }
    calls_.access().read(*plan, client::bytes_of(keys[i]),
                         [calls = calls_, values, done](ReadReply reply) {
                           values->add(calls, reply);
                           done(std::move(reply));
                         });
  });
  context.releaseParams();
  return all.then([state = calls_.state(), caller = calls_.caller(), values,
                   context](std::vector<ReadReply>&& replies) mutable {
    state->require_open();
    auto results = context.getResults().initResults(static_cast<unsigned>(replies.size()));
    for (unsigned i = 0; i < replies.size(); ++i) {
      const Status room =
          state->access.admit_counted_answer(*caller, kv::reply_bytes_least(replies[i]));
      if (!room) replies[i] = kv::refused_read(room.error(), replies[i].level);
      write_result(replies[i], results[i]);
    }
  });
}

kj::Promise<void> KvService::topology(TopologyContext context) {
  calls_.state()->require_open();
  const auto view = calls_.access().view();
  if (!view) return refuse(context, view.error());
  const auto keyspace =
      kv::find_keyspace(**view, client::text_of(context.getParams().getKeyspace()));
  if (!keyspace) return refuse(context, keyspace.error());
  write_topology(**view, **keyspace, context.getResults().initTopology());
  return kj::READY_NOW;
}

}  // namespace parley::api
