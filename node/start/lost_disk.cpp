#include "node/start/lost_disk.h"

#include <algorithm>

#include "membership/records/lacks_data.h"
#include "storage/lost_records.h"

namespace parley::node {
namespace {

constexpr const char* kLostDiskName = "lost_disk";
constexpr Duration kLossMarkRetry = 10s;

// Tells whether some keys of this node have no owner outside of `lacking`.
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

void LostDisk::note() {
  is_noted_ = true;
  store_.put_named(kLostDiskName, "1", [](const Status&) {});
}

// A failure is harmless, since the next view or the next boot checks again.
void LostDisk::clear() {
  store_.put_named(kLostDiskName, "", [](const Status&) {});
}

void LostDisk::on_view(const membership::View& view, bool is_rebuilding) {
  if (is_noted_ || !without_copy_.empty() || store_.named(kLostDiskName).value_or("").empty())
    return;
  // A joiner has owned nothing that it could have lost.
  if (view.find(view.self)->record.ring.status == ring::RingStatus::Joining) return clear();
  for (const membership::Member& member : view.members) {
    if (membership::lacks_data(member.record)) also_rebuilt_.insert(member.record.node);
  }
  if (is_rebuilding) return;
  for (const membership::KeyspaceRecord& keyspace : view.keyspaces) {
    if (!keyspace.is_dropped() && lacks_all_copies(view, keyspace.before().factors, also_rebuilt_))
      without_copy_.insert(keyspace.number);
  }
  without_copy_.empty() ? clear() : save_loss();
}

void LostDisk::save_loss() {
  Bytes mark = store_.named(storage::LostRecords::kName).value_or("");
  storage::LostRecords{.salvages = 1, .without_copy = without_copy_}.add_to(mark);
  const auto done = [this](const Status& marked) {
    if (is_noted_) return;
    if (marked) return clear();
    log_.error("node.loss_not_marked", {{"error", marked.error().message}});
    retry_.after(kLossMarkRetry, [this] { save_loss(); });
  };
  store_.put_named(storage::LostRecords::kName, std::move(mark), lifetime_.guard(done));
}

}  // namespace parley::node
