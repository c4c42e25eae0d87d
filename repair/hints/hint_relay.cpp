#include "repair/hints/hint_relay.h"

#include <algorithm>
#include <utility>

#include "repair/ownership.h"

namespace parley::repair {

HintRelay::HintRelay(const RepairWorld& world, CopySender& sender,
                     std::function<void(const NodeId&)> left_over)
    : world_(world), sender_(sender), left_over_(std::move(left_over)) {}

void HintRelay::take(const membership::ViewPtr& view, storage::KeyspaceNumber keyspace,
                     const std::vector<KeyedSet>& copies, const runtime::Responder& respond) {
  auto committed = [this, view, keyspace, copies, respond,
                    work = world_.rpc.fence().token()](const StoreReply& reply) {
    const Partitioner partitioner = partitioner_of(*view, keyspace);
    ByOwner by_owner;
    for (std::size_t i = 0; i < copies.size(); ++i) {
      if (reply.outcomes[i] != StoreOutcome::Stored) continue;
      for (const NodeId& owner : owners(*view, keyspace, partitioner.token_of(copies[i].key))) {
        if (owner != view->self && view->is_local(owner) && view->is_up(owner))
          by_owner[owner].push_back(copies[i]);
      }
    }
    pass_on(keyspace, std::move(by_owner),
            [respond, reply] { respond(encode_store_reply(reply)); });
  };
  merge_copies(world_, alive_, *view, keyspace, copies, std::move(committed));
}

void HintRelay::pass_on(storage::KeyspaceNumber keyspace, ByOwner&& by_owner,
                        const runtime::Task& done) {
  if (by_owner.empty()) return done();
  const auto awaited = std::make_shared<std::size_t>(by_owner.size());
  for (auto& [owner, copies] : by_owner) {
    auto sent = [this, node = owner, count = std::ssize(copies), awaited,
                 done](const Result<StoreReply>& reply) {
      if (!reply || std::ranges::count(reply->outcomes, StoreOutcome::Stored) < count)
        left_over_(node);
      if (--*awaited == 0) done();
    };
    sender_.send(owner, runtime::Verb::DeliverHints, keyspace, std::move(copies),
                 alive_.guard(std::move(sent)));
  }
}

}  // namespace parley::repair
