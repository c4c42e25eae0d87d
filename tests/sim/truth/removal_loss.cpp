#include "tests/sim/truth/removal_loss.h"

#include <algorithm>

#include "tests/sim/run/scene.h"

namespace parley::sim {

Scopes lost_by_removal(const LayoutLedger& layouts, const std::string& key, const ReadCopy& read) {
  const auto is_removed = [layout = layouts.newest()](const NodeId& owner) {
    return layout->find(owner)->record.ring.status == ring::RingStatus::Dropped;
  };
  const std::vector<NodeId> owners = layouts.owners(key);
  const auto removed = std::ranges::count_if(owners, is_removed);
  const Scopes held = layouts.held_by(key, is_removed);
  if (removed < 2 || held == 0) return 0;
  replication::VersionVector gone, kept;
  for (const NodeId& owner : owners) {
    if (const auto copy = read(owner))
      (is_removed(owner) ? gone : kept).merge(copy->record.context());
  }
  return kept.covers(gone) ? 0 : held;
}

Scopes lost_by_removal(Scene& scene, const std::string& key) {
  const auto read = [&](const NodeId& owner) -> Result<DurableCopy> {
    const std::string name = scene.ledger.address_of(owner);
    const auto node = std::ranges::find(scene.nodes, name, &SimProcess::name);
    if (node == scene.nodes.end() || scene.is_lost(**node)) return DurableCopy{};
    return scene.truth.look(name, key);
  };
  return lost_by_removal(scene.layouts->ledger(), key, read);
}

}  // namespace parley::sim
