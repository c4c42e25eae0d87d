#include "repair/copy_store.h"

#include "base/join_all.h"
#include "repair/hints/hint_route.h"
#include "repair/ownership.h"
#include "repair/wan/wan_window.h"
#include "ring/ring.h"

namespace parley::repair {
namespace {

StoreOutcome outcome_of(const Result<storage::Updated>& merged) {
  if (merged) return StoreOutcome::Stored;
  switch (merged.error().code) {
    case ErrorCode::InvalidArgument: return StoreOutcome::Refused;
    case ErrorCode::Damaged: return StoreOutcome::Damaged;
    default: return StoreOutcome::Failed;
  }
}

}  // namespace

void merge_copies(const RepairWorld& world, const Lifetime& alive, const membership::View& view,
                  storage::KeyspaceNumber keyspace, std::vector<KeyedSet> copies,
                  std::function<void(StoreReply)> done, bool early) {
  JoinAll<StoreReply> join({std::vector(copies.size(), StoreOutcome::NotOwner)}, std::move(done));
  const Partitioner partitioner = partitioner_of(view, keyspace);
  for (std::size_t i = 0; i < copies.size(); ++i) {
    const Token token = partitioner.token_of(copies[i].key);
    const bool taken = owns(view, keyspace, view.self, token) ||
                       (early && will_own(view, keyspace, view.self, token));
    if (!taken) continue;
    const auto merged = join.add([i](StoreReply& reply, const Result<storage::Updated>& result) {
      reply.outcomes[i] = outcome_of(result);
    });
    world.replica.merge({keyspace, token, std::move(copies[i].key)}, std::move(copies[i].set),
                        storage::Durability::Fsync, alive.guard(merged));
  }
  join.close();
}

void CopySender::send(const NodeId& node, const StoreCall& call, storage::KeyspaceNumber keyspace,
                      std::vector<KeyedSet> copies, std::function<void(Result<StoreReply>)> done) {
  const auto fail = [&](const char* why) {
    world_.loop.post(alive_.guard([done = std::move(done), why] {
      done(Error{ErrorCode::NotFound, why});
    }));
  };
  const auto view = world_.view();
  if (view == nullptr) return fail("this node is not a member yet");
  const auto* record = keyspace_record(*view, keyspace);
  const auto* member = view->find(node);
  if (record == nullptr || member == nullptr) return fail("the node or keyspace is not known");
  if (node == view->self) {
    // Posted: the copies may all be refused at once, and `done` must not come inside this call.
    auto own = [this, view, keyspace, work = world_.rpc.fence().token(), copies = std::move(copies),
                done = std::move(done)]() mutable {
      if (const auto now = world_.view();
          now != nullptr && !takes_hints(*now, placement_tag(*view)))
        return done(Error{ErrorCode::WrongRing, "a hand-over has begun meanwhile"});
      merge_copies(world_, alive_, *view, keyspace, std::move(copies),
                   [done](StoreReply reply) { done(std::move(reply)); });
    };
    return world_.loop.post(alive_.guard(std::move(own)));
  }
  const std::size_t count = copies.size();
  Bytes body = call.request.encode({record->id, std::move(copies)});
  const bool is_remote = !view->is_local(node);
  const runtime::Target to{member->record.peer(), node, call_timeout(world_.options, is_remote),
                           placement_tag(*view)};
  const std::uint64_t id = ++calls_made_;
  auto answered = alive_.guard([this, id, count, work = world_.rpc.fence().token(),
                                done = std::move(done)](Result<StoreReply> reply) {
    const auto handle = calls_.extract(id);
    if (reply && reply->outcomes.size() != count) {
      return done(Error{ErrorCode::InvalidArgument, "store outcomes do not fit the copies"});
    }
    done(std::move(reply));
  });
  auto send = [this, id, to, call, is_remote, body = std::move(body),
               answered = std::move(answered)]() mutable {
    if (is_remote) throttle_.charge(body.size());
    calls_[id] = world_.rpc.call(to.at, call.verb, std::move(body), call.options(to),
                                 call.decoding(std::move(answered)));
  };
  is_remote ? throttle_.run(alive_.guard(std::move(send))) : send();
}

}  // namespace parley::repair
