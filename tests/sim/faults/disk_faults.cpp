#include "tests/sim/faults/disk_faults.h"

namespace parley::sim {

void DiskFaults::inject(Injection& injection, SimProcess& victim) {
  if (injection.fault == Fault::AllFull) return fill_all_disks(injection);
  if (!victim.running()) return;
  context_.log(injection, victim.address());
  if (injection.fault == Fault::DiskFull) return refuse_space(injection, victim.disk());
  fail_one_call(injection, victim.disk());
}

void DiskFaults::heal_node(SimProcess& node) {
  node.disk().faults.clear();
  node.disk().capacity = SimDisk::kRoomy;
}

void DiskFaults::fail_one_call(Injection& injection, SimDisk& disk) {
  DiskCall bad = injection.random.below(3) == 0 ? DiskCall::Write : DiskCall::Sync;
  if (injection.fault == Fault::ReadError) bad = DiskCall::Read;
  // The empty name stands for any file. The log has the last writes, which a start needs.
  static constexpr const char* kFiles[] = {"", "", "parley.db", "parley.db-wal", "runs"};
  const std::string only = kFiles[injection.random.below(std::size(kFiles))];
  // Sparing one call lets the fault hit the sync of the folder, which follows that of a run.
  int spared = only == "runs" ? static_cast<int>(injection.random.below(2)) : 0;
  disk.add_fault([bad, only, spared](DiskCall call, const std::string& file) mutable {
    const bool is_meant = only.empty() || (file + "/").starts_with(only + "/");
    if (call != bad || !is_meant) return DiskVerdict::Proceed;
    return spared-- != 0 ? DiskVerdict::Proceed : DiskVerdict::IoError;
  });
}

// At times only new files find no space, and at times that shows only when they are synced.
void DiskFaults::refuse_space(Injection& injection, SimDisk& disk) {
  const auto kind = injection.random.below(6);
  const auto full = disk.add_fault([kind](DiskCall call, const std::string& file) {
    const bool is_hit = call == (kind == 0 ? DiskCall::Sync : DiskCall::Write) &&
                        (kind > 1 || file.starts_with("runs/"));
    return is_hit ? DiskVerdict::NoSpace : DiskVerdict::Proceed;
  });
  context_.undo_later(injection, 6s, [&disk, full] { disk.faults.erase(full); });
}

// Each disk keeps some sixteenths of its reserve. Most keep all of it, as if their nodes had filled
// them. Some are just above a limit of storage/disk/disk_budget.h, and cross it amid the writes.
void DiskFaults::fill_all_disks(Injection& injection) {
  static constexpr std::uint64_t kSixteenthsLeft[] = {16, 16, 16, 12, 12, 8, 4, 3, 2, 0};
  context_.log(injection, "fills all disks");
  for (const auto& node : context_.nodes) {
    SimDisk& disk = node->disk();
    const std::uint64_t left = kSixteenthsLeft[injection.random.below(std::size(kSixteenthsLeft))];
    disk.capacity = disk.bytes() + node->config().storage.min_free_bytes() / 16 * left +
                    injection.random.below(128_KiB);
    context_.undo_later(injection, 20s, [&disk] { disk.capacity = SimDisk::kRoomy; });
  }
}

}  // namespace parley::sim
