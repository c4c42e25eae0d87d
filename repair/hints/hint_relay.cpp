#include "repair/hints/hint_relay.h"

#include <algorithm>
#include <utility>

#include "base/join_all.h"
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
    std::map<NodeId, std::vector<KeyedSet>> by_owner;
    for (std::size_t i = 0; i < copies.size(); ++i) {
      if (reply.outcomes[i] != StoreOutcome::Stored) continue;
      for (const NodeId& owner : owners(*view, keyspace, partitioner.token_of(copies[i].key))) {
        if (owner != view->self && view->is_local(owner) && view->is_up(owner))
          by_owner[owner].push_back(copies[i]);
      }
    }
    JoinAll<StoreReply> join(reply, kDeliverHints.encoding(respond));
    for (auto& [owner, sets] : by_owner) {
      const auto sent = join.add([this, node = owner, count = std::ssize(sets)](
                                     StoreReply&, const Result<StoreReply>& theirs) {
        if (!theirs || std::ranges::count(theirs->outcomes, StoreOutcome::Stored) < count)
          left_over_(node);
      });
      sender_.send(owner, kDeliverHints, keyspace, std::move(sets), alive_.guard(sent));
    }
    join.close();
  };
  merge_copies(world_, alive_, *view, keyspace, copies, std::move(committed));
}

}  // namespace parley::repair
