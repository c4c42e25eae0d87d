#include "tests/sim/faults/corruption_faults.h"

#include <utility>

#include "tests/sim/world/sim_pages.h"
#include "tests/sim/world/sim_rot.h"

namespace parley::sim {
namespace {

constexpr Duration kMaxRestartDelay = 1s, kMaxUndetected = 8s;

// Drops the files that have been replaced or deleted. Returns false if none is left.
bool keep_present(std::map<std::string, FilePtr>& files, SimDisk& disk) {
  std::erase_if(files, [&disk](const auto& one) {
    return !one.second || disk.open(one.first, false) != one.second;
  });
  return !files.empty();
}

}  // namespace

void CorruptionFaults::inject(Injection& injection, SimProcess& victim) {
  if (injection.fault == Fault::Damage) return corrupt_record(injection);
  corrupt_pages(injection, victim);
}

void CorruptionFaults::heal() {
  if (!context_.core) reveal_bad_pages();
}

// This hits either the database file, where the log may hold something newer, or a record that is
// certain to be read.
void CorruptionFaults::corrupt_record(Injection& injection) {
  SimProcess& node = node_with_bad_disk();
  const bool is_hit = injection.random.below(2) == 0
                          ? node.disk().damage("parley.db", ";..")
                          : node.running() && rot_record(node.disk(), injection.random);
  if (!is_hit) return;
  context_.log(injection, node.address());
  context_.events.on_loss(node.name());
}

// The keys of a run are so few that they share their pages. So only one node loses records, and the
// others lose pages that lead to theirs.
void CorruptionFaults::corrupt_pages(Injection& injection, SimProcess& victim) {
  const bool all_serve = std::ranges::all_of(context_.nodes, &SimProcess::takes_orders);
  if (!all_serve || !undetected_.empty()) return;
  // A damaged record may still await its repair, and its other copies have to last until then.
  if (context_.has(Fault::Damage)) unrepaired_ = &node_with_bad_disk();
  const SimProcess* loser = unrepaired_ != nullptr ? unrepaired_ : &victim;
  for (const auto& one : context_.nodes) {
    SimProcess& node = *one;
    if (&node != loser && injection.random.below(3) == 0) continue;
    node.die(Death::Kill);
    corrupt_files(injection, node, &node == loser);
    context_.events.on_loss(node.name());
    node.on_salvage = [this, &node](const storage::FileReport& report) {
      context_.log(node.address() + " has salvaged " + std::to_string(report.records) + " records");
      if (report.damaged > 0) unrepaired_ = &node;
      if (!keep_present(undetected_[&node], node.disk())) undetected_.erase(&node);
      context_.events.on_loss(node.name());
    };
    supervisor_.start_after(injection.up_to(kMaxRestartDelay), node);
  }
  context_.after(kMaxRestartDelay + injection.up_to(kMaxUndetected),
                 [this] { reveal_bad_pages(); });
}

void CorruptionFaults::corrupt_files(Injection& injection, SimProcess& node, bool loses_records) {
  SimDisk& disk = node.disk();
  auto& files = undetected_[&node];
  if (loses_records && context_.options.corrupts_sort_keys && injection.random.below(2) == 0) {
    const std::string name = rot_sort_key(disk, "/" + node.name(), injection.random);
    // A start reads no block of a sorted run, so it will not detect the damage there.
    if (name.starts_with("runs/")) files[name] = disk.open(name, false);
    if (!name.empty()) {
      unrepaired_ = &node;
      return context_.log(injection, node.address() + " " + name + " has a rotten sort key");
    }
  }
  for (auto runs = loses_records ? injection.random.below(3) : 0; runs > 0; --runs) {
    const auto [name, how] = spoil_run(disk, injection.random);
    if (name.empty()) break;
    context_.log(injection, node.address() + " " + name + " " + how);
    has_blinded_salvage_ |= name.ends_with(".keys");
    files[name] = disk.open(name, false);
    // Damage inside a value causes no salvage, so no report would tell of it.
    if (files[name]) unrepaired_ = &node;
  }
  if (!files.empty() && injection.random.below(3) != 0) return;
  const PageLoss loss = loses_records ? PageLoss::Any : PageLoss::NoRecord;
  const std::string pages = zero_pages(disk, "/" + node.name(), loss, injection.random);
  context_.log(injection, node.address() + pages);
  has_blinded_salvage_ |= loses_records && std::ranges::count(pages, ' ') > 1;
  files["parley.db"] = disk.open("parley.db", false);
}

// A bad page that nobody reads would stay until the end, when all disks are compared. So this also
// breaks the headers of such files, which the next start is sure to notice.
void CorruptionFaults::reveal_bad_pages() {
  Random unused(0);
  for (auto& [node, files] : std::exchange(undetected_, {})) {
    if (!keep_present(files, node->disk())) continue;
    if (node->host().paused()) node->host().resume();
    if (node->running()) node->die(Death::Kill);
    if (files.erase("parley.db") > 0) {
      has_blinded_salvage_ = true;
      context_.log(node->address() + " loses page" +
                   zero_pages(node->disk(), "/" + node->name(), PageLoss::Header, unused));
    }
    for (const auto& [name, file] : files) {
      context_.log(node->address() + " loses the head of " + name);
      if (!file->written.empty()) ++file->written.back();
    }
    context_.events.on_loss(node->name());
    supervisor_.start(*node);
  }
}

}  // namespace parley::sim
