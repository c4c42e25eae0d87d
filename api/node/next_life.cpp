#include "api/node/next_life.h"

#include <algorithm>

#include "membership/records/lacks_data.h"
#include "storage/lost_records.h"

namespace parley::api {
namespace {

constexpr const char* kLostDiskName = "lost_disk";
constexpr Duration kLossMarkRetry = 10s;

// A failure is harmless: the next view or the next start decides again.
void clear_lost_disk(storage::Store& store) {
  store.put_named(kLostDiskName, "", [](const Status&) {});
}

// Whether some keys of this node have no owner outside of `lacking`.
bool lacks_all_copies(const membership::View& view, ring::Factors factors,
                      const std::set<NodeId>& lacking) {
  const auto lacks = [&](const NodeId& node) {
    return node == view.self || lacking.contains(node);
  };
  return std::ranges::any_of(view.ring->vnodes(), [&](const ring::Ring::Vnode& vnode) {
    const std::vector<NodeId> owners = view.ring->preference_list(vnode.slot, factors);
    return std::ranges::count(owners, view.self) > 0 && std::ranges::all_of(owners, lacks);
  });
}

}  // namespace

// A joiner has owned nothing. For others, the layout may be out of date until the rebuild has
// ended.
void NextLife::note_losses(const membership::View& view) {
  storage::Store& store = world_.store;
  if (is_ending_ || !without_copy_.empty() || store.named(kLostDiskName).value_or("").empty())
    return;
  if (view.find(view.self)->record.ring.status == ring::RingStatus::Joining)
    return clear_lost_disk(store);
  for (const membership::Member& member : view.members) {
    if (membership::lacks_data(member.record)) also_rebuilt_.insert(member.record.node);
  }
  if (world_.identity.rebuilding) return;
  for (const membership::KeyspaceRecord& keyspace : view.keyspaces) {
    if (!keyspace.is_dropped() && lacks_all_copies(view, keyspace.before().factors, also_rebuilt_))
      without_copy_.insert(keyspace.number);
  }
  if (without_copy_.empty()) return clear_lost_disk(store);
  mark_loss();
}

void NextLife::mark_loss() {
  Bytes mark = world_.store.named(storage::LostRecords::kName).value_or("");
  storage::LostRecords{.salvages = 1, .without_copy = without_copy_}.add_to(mark);
  const auto done = [this](const Status& marked) {
    if (is_ending_) return;
    if (marked) return clear_lost_disk(world_.store);
    world_.log.error("node.loss_not_marked", {{"error", marked.error().message}});
    retry_.after(kLossMarkRetry, [this] { mark_loss(); });
  };
  world_.store.put_named(storage::LostRecords::kName, std::move(mark), lifetime_.guard(done));
}

void NextLife::prepare(const membership::Refusal& refusal) {
  is_ending_ = true;
  if (!refusal.becomes.is_nil() || refusal.later > 0)
    world_.store.put_named(kLostDiskName, "1", [](const Status&) {});
  if (!refusal.becomes.is_nil()) return take_place(refusal);
  if (refusal.later > 0) return give_way(refusal);
  if (refusal.begins_again && world_.begin_again) return world_.begin_again(refusal.error);
  world_.fail(refusal.error);
}

void NextLife::doubt(Generation later) {
  world_.mark.begin(later, [] {});
}

void NextLife::give_way(const membership::Refusal& refusal) {
  world_.mark.begin(refusal.later, [this, refusal] {
    world_.log.warn("node.old_copy", {{"node", world_.identity.node},
                                      {"generation", world_.identity.generation},
                                      {"later", refusal.later}});
    if (world_.begin_again) world_.begin_again(refusal.error);
  });
}

// In this order: the directory must never be the member's without the mark that it lacks its data.
void NextLife::take_place(const membership::Refusal& refusal) {
  world_.mark.begin(refusal.later, [this, refusal] {
    become_node(world_.store, refusal.becomes,
                lifetime_.guard([this, refusal](const Status& became) {
                  if (!became.ok()) return world_.fail(became.error());
                  if (world_.begin_again) world_.begin_again(refusal.error);
                }));
  });
}

}  // namespace parley::api
