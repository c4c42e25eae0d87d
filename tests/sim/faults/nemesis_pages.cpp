// Files are spoiled on several nodes at once. The keys of a seed are so few that they share their
// pages. So in each strike only one node loses records, and the others lose what leads to theirs.
#include <algorithm>
#include <utility>

#include "tests/sim/faults/nemesis.h"
#include "tests/sim/world/sim_pages.h"
#include "tests/sim/world/sim_rot.h"

namespace parley::sim {
namespace {

constexpr Duration kMaxSpoiledDown = 1s, kMaxUnmet = 8s;

// Leaves out the files that have been replaced or deleted. False: none is left.
bool keep_present(std::map<std::string, FilePtr>& files, SimDisk& disk) {
  std::erase_if(files, [&disk](const auto& one) {
    return !one.second || disk.open(one.first, false) != one.second;
  });
  return !files.empty();
}

}  // namespace

void Nemesis::spoil_files(Stroke& stroke, SimProcess& node, bool loses_records) {
  SimDisk& disk = node.disk();
  auto& files = spoiled_[&node];
  if (loses_records && options_.rots_sort_keys && stroke.random.below(2) == 0) {
    const std::string name = rot_sort_key(disk, "/" + node.name(), stroke.random);
    if (name.starts_with("runs/")) files[name] = disk.open(name, false);  // a start reads no block
    if (!name.empty()) {
      unmended_ = &node;
      return tell(stroke, node.address() + " " + name + " has a rotten sort key");
    }
  }
  for (auto runs = loses_records ? stroke.random.below(3) : 0; runs > 0; --runs) {
    const auto [name, how] = spoil_run(disk, stroke.random);
    if (name.empty()) break;
    tell(stroke, node.address() + " " + name + " " + how);
    has_blinded_salvage_ |= name.ends_with(".keys");
    files[name] = disk.open(name, false);
    if (files[name]) unmended_ = &node;  // rot in a value brings no salvage that would tell
  }
  if (!files.empty() && stroke.random.below(3) != 0) return;
  const PageLoss loss = loses_records ? PageLoss::Any : PageLoss::NoRecord;
  const std::string pages = zero_pages(disk, "/" + node.name(), loss, stroke.random);
  tell(stroke, node.address() + pages);
  has_blinded_salvage_ |= loses_records && std::ranges::count(pages, ' ') > 1;
  files["parley.db"] = disk.open("parley.db", false);
}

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
    spoil_files(stroke, node, &node == loser);
    on_loss(node.name());
    node.on_salvage = [this, &node](const storage::FileReport& report) {
      tell(node.address() + " has salvaged " + std::to_string(report.records) + " records");
      if (report.damaged > 0) unmended_ = &node;
      if (!keep_present(spoiled_[&node], node.disk())) spoiled_.erase(&node);
      on_loss(node.name());
    };
    after(stroke.up_to(kMaxSpoiledDown), [this, &node] { start_again(node); });
  }
  after(kMaxSpoiledDown + stroke.up_to(kMaxUnmet), [this] { reveal_bad_pages(); });
}

// A bad page that nobody meets would stay to the end, when all disks are compared.
void Nemesis::reveal_bad_pages() {
  Random unused(0);
  for (auto& [node, files] : std::exchange(spoiled_, {})) {
    if (!keep_present(files, node->disk())) continue;
    if (node->host().paused()) node->host().resume();
    if (node->running()) node->die(Death::Kill);
    if (files.erase("parley.db") > 0) {
      has_blinded_salvage_ = true;
      tell(node->address() + " loses page" +
           zero_pages(node->disk(), "/" + node->name(), PageLoss::Header, unused));
    }
    for (const auto& [name, file] : files) {
      tell(node->address() + " loses the head of " + name);
      if (!file->written.empty()) ++file->written.back();
    }
    on_loss(node->name());
    start_again(*node);
  }
}

}  // namespace parley::sim
