#include "api/server/kv_service.h"

#include <kj/debug.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "api/schema/client_codec.h"
#include "api/server/kv_codec.h"

namespace parley::api {

namespace {

using replication::ReadReply;
using replication::WriteReply;

// Of getMany (parley.capnp). One key's values may be more, and are then read by get().
constexpr std::size_t kReplyBytesMost = 7_MiB;

// A promise whose callback may come late, never, or after the client is gone. It is the answer to
// the client who has the ticket, if there is one.
template <typename T>
struct Expected {
  kj::Promise<T> promise = nullptr;
  std::function<void(T)> done;
};

template <typename T>
Expected<T> expect(CallGate::TicketPtr ticket = nullptr) {
  auto pair = kj::newPromiseAndFulfiller<T>();
  auto fulfiller = std::make_shared<kj::Own<kj::PromiseFulfiller<T>>>(kj::mv(pair.fulfiller));
  return {kj::mv(pair.promise), [fulfiller, ticket = std::move(ticket)](T value) {
            if (ticket != nullptr) ticket->answered();
            (*fulfiller)->fulfill(kj::mv(value));
          }};
}

// The replies of one batch, until all are in.
template <typename Reply>
struct Batch {
  std::vector<Reply> replies;
  std::size_t left = 0;
  std::function<void(std::vector<Reply>)> done;

  void take(std::size_t index, Reply reply) {
    replies[index] = std::move(reply);
    if (--left == 0) done(std::move(replies));
  }
};

Status check_batch(std::size_t items, std::size_t bytes) {
  if (items > client::kBatchItemsMost) {
    return Error{ErrorCode::TooLarge,
                 "a batch of " + std::to_string(items) + " items; the most is " +
                     std::to_string(client::kBatchItemsMost),
                 0};
  }
  if (items > 1 && bytes > client::kBatchBytesMost) {
    return Error{ErrorCode::TooLarge,
                 "a batch of " + std::to_string(bytes) + " bytes; the most is " +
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
  auto reply = expect<WriteReply>();
  calls_.start(calls_.read_write(params.getWrite(), is_delete, params.getOptions()),
               std::move(reply.done));
  return reply.promise.then([context](WriteReply&& done) mutable {
    write_result(done, context.getResults(room_for(reply_bytes(done))).initResult());
  });
}

kj::Promise<void> KvService::put(PutContext context) { return write(context, false); }
kj::Promise<void> KvService::delete_(DeleteContext context) { return write(context, true); }

kj::Promise<void> KvService::get(GetContext context) {
  calls_.state()->require_open();
  const auto params = context.getParams();
  auto reply = expect<ReadReply>();
  calls_.start(calls_.read_get(params.getKey(), params.getOptions()), std::move(reply.done));
  return reply.promise.then([context](ReadReply&& done) mutable {
    write_result(done, context.getResults(room_for(reply_bytes(done))).initResult());
  });
}

kj::Promise<void> KvService::putMany(PutManyContext context) {
  calls_.state()->require_open();
  const auto params = context.getParams();
  const auto refuse = [&context](const Error& error) {
    client::write_failure(error, context.getResults().initFailure());
    return kj::READY_NOW;
  };
  const auto writes = params.getWrites();
  const std::size_t items = writes.size();
  // Before a look at any item: the count itself may be hostile.
  if (const Status sound = check_batch(items, 0); !sound) return refuse(sound.error());
  std::size_t bytes = 0;
  for (const auto write : writes) bytes += bytes_of(write);
  if (const Status sound = check_batch(items, bytes); !sound) return refuse(sound.error());
  const auto shared = calls_.terms(params.getOptions());
  if (!shared) return refuse(shared.error());
  const auto ticket = calls_.state()->gate.enter(calls_.connection(), items, bytes);
  if (!ticket) return refuse(ticket.error());
  if (items == 0) return kj::READY_NOW;

  auto all = expect<std::vector<WriteReply>>(*ticket);
  const auto batch = std::make_shared<Batch<WriteReply>>(
      Batch<WriteReply>{std::vector<WriteReply>(items), items, std::move(all.done)});
  for (unsigned i = 0; i < items; ++i) {
    auto request = write_request(writes[i], writes[i].getIsDelete(), *shared);
    if (!request) {
      batch->take(i, refused_write(request.error(), shared->level));
      continue;
    }
    request->trace = false;  // the traces of a batch have no room in one message
    calls_.state()->world.coordinator.write(
        std::move(*request), [batch, i](WriteReply reply) { batch->take(i, std::move(reply)); });
  }
  return all.promise.then([context](std::vector<WriteReply>&& replies) mutable {
    std::size_t room = 0;
    for (const WriteReply& reply : replies) room += reply_bytes(reply);
    auto results =
        context.getResults(room_for(room)).initResults(static_cast<unsigned>(replies.size()));
    for (unsigned i = 0; i < replies.size(); ++i) write_result(replies[i], results[i]);
  });
}

kj::Promise<void> KvService::getMany(GetManyContext context) {
  calls_.state()->require_open();
  const auto params = context.getParams();
  const auto refuse = [&context](const Error& error) {
    client::write_failure(error, context.getResults().initFailure());
    return kj::READY_NOW;
  };
  const auto keys = params.getKeys();
  const std::size_t items = keys.size();
  if (const Status sound = check_batch(items, 0); !sound) return refuse(sound.error());
  std::size_t bytes = 0;
  for (const auto key : keys) bytes += key.size();
  if (const Status sound = check_batch(items, bytes); !sound) return refuse(sound.error());
  const auto shared = calls_.terms(params.getOptions());
  if (!shared) return refuse(shared.error());
  const auto ticket = calls_.state()->gate.enter(calls_.connection(), items, bytes);
  if (!ticket) return refuse(ticket.error());
  if (items == 0) return kj::READY_NOW;

  auto all = expect<std::vector<ReadReply>>(*ticket);
  const auto batch = std::make_shared<Batch<ReadReply>>(
      Batch<ReadReply>{std::vector<ReadReply>(items), items, std::move(all.done)});
  for (unsigned i = 0; i < items; ++i) {
    calls_.state()->world.coordinator.read(
        {shared->keyspace, client::bytes_of(keys[i]), shared->level, shared->deadline, false, false,
         true},
        [batch, i](ReadReply reply) { batch->take(i, std::move(reply)); });
  }
  return all.promise.then([state = calls_.state(), connection = calls_.connection(),
                           context](std::vector<ReadReply>&& replies) mutable {
    state->require_open();
    auto results = context.getResults().initResults(static_cast<unsigned>(replies.size()));
    std::size_t used = 0;
    for (unsigned i = 0; i < replies.size(); ++i) {
      const std::size_t more = reply_bytes(replies[i]);
      const Status room = used + more > kReplyBytesMost
                              ? Error{ErrorCode::Overloaded, "no more room in this reply", 1}
                              : state->gate.admit_answer(*connection, reply_bytes_least(replies[i]),
                                                         state->world.loop.now());
      if (!room) replies[i] = refused_read(room.error(), replies[i].level);
      used += reply_bytes(replies[i]);
      write_result(replies[i], results[i]);
    }
  });
}

kj::Promise<void> KvService::topology(TopologyContext context) {
  calls_.state()->require_open();
  const auto refuse = [&context](const Error& error) {
    client::write_failure(error, context.getResults().initFailure());
    return kj::READY_NOW;
  };
  const auto view = ready_view(calls_.state()->world);
  if (!view) return refuse(view.error());
  const auto keyspace = find_keyspace(**view, client::text_of(context.getParams().getKeyspace()));
  if (!keyspace) return refuse(keyspace.error());
  write_topology(**view, **keyspace, context.getResults().initTopology());
  return kj::READY_NOW;
}

}  // namespace parley::api
