// All disks fill up at once, each to another depth of its reserve.
#include "tests/sim/faults/nemesis.h"

namespace parley::sim {

void Nemesis::fill_disks(Stroke& stroke) {
  // Of the reserve. Most disks are filled by their nodes, and the others by somebody else. Some are
  // just above a limit of storage/disk/disk_budget.h, so that they cross it amid the writes.
  static constexpr std::uint64_t kSixteenthsLeft[] = {16, 16, 16, 12, 12, 8, 4, 3, 2, 0};
  constexpr Duration kMaxFullTime = 20s;
  tell(stroke, "fills all disks");
  for (const auto& node : nodes_) {
    SimDisk& disk = node->disk();
    const std::uint64_t left = kSixteenthsLeft[stroke.random.below(std::size(kSixteenthsLeft))];
    disk.capacity = disk.bytes() + node->config().storage.free_bytes_least() / 16 * left +
                    stroke.random.below(128_KiB);
    undo_later(stroke, kMaxFullTime, [&disk] { disk.capacity = SimDisk::kRoomy; });
  }
}

}  // namespace parley::sim
