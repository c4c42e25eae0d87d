// Pages turn to zeros on several nodes at once. The keys of a run are so few that they share their
// pages. So in each strike only one node loses records, and the others lose what leads to theirs.
#include <algorithm>
#include <utility>

#include "tests/sim/faults/nemesis.h"
#include "tests/sim/world/sim_pages.h"

namespace parley::sim {
namespace {

constexpr Duration kMaxSpoiledDown = 1s, kMaxUnmet = 8s;

}  // namespace

void Nemesis::spoil_pages(Stroke& stroke, SimProcess& victim) {
  const bool is_whole = std::ranges::all_of(nodes_, [](const auto& node) {
    return node->ready() && !node->failed() && !node->stopping() && !node->host().paused();
  });
  if (!is_whole || !spoiled_.empty()) return;
  // A damaged record may wait for its mending still, and the other copies have to last till then.
  if (has(Fault::Damage)) unmended_ = &node_for(bad_disk_);
  const SimProcess* loser = unmended_ != nullptr ? unmended_ : &victim;
  for (const auto& one : nodes_) {
    SimProcess& node = *one;
    if (&node != loser && stroke.random.below(3) == 0) continue;
    node.die(Death::Kill);
    const PageLoss loss = &node == loser ? PageLoss::Any : PageLoss::NoRecord;
    tell(stroke, node.address() + zero_pages(node.disk(), "/" + node.name(), loss, stroke.random));
    spoiled_.insert(&node);
    on_loss(node.name());
    node.on_salvage = [this, &node](const storage::FileReport& report) {
      tell(node.address() + " has salvaged " + std::to_string(report.records) + " records");
      if (report.damaged > 0) unmended_ = &node;
      spoiled_.erase(&node);
      on_loss(node.name());
    };
    after(stroke.up_to(kMaxSpoiledDown), [this, &node] { start_again(node); });
  }
  after(kMaxSpoiledDown + stroke.up_to(kMaxUnmet), [this] { reveal_bad_pages(); });
}

// A bad page that nobody meets would stay to the end, when all disks are compared.
void Nemesis::reveal_bad_pages() {
  Random unused(0);
  for (SimProcess* node : std::exchange(spoiled_, {})) {
    if (node->host().paused()) node->host().resume();
    if (node->running()) node->die(Death::Kill);
    tell(node->address() + " loses page" +
         zero_pages(node->disk(), "/" + node->name(), PageLoss::Header, unused));
    on_loss(node->name());
    start_again(*node);
  }
}

}  // namespace parley::sim
