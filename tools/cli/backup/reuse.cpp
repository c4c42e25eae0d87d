#include "tools/cli/backup/reuse.h"

#include <algorithm>

namespace parley::cli::backup {
namespace {

constexpr std::uint64_t kMaxGapKeys = 32, kMaxGapBytes = 64_KiB;

}  // namespace

bool is_current(const SavedSlot& saved, const client::SlotSum& now) {
  return saved.has_sum && now.is_agreed() && saved.sum == now.sum;
}

SavedSlot saved_slot(std::uint32_t keys, const client::SlotSum& before,
                     const client::SlotSum& after) {
  const bool has_sum = before.is_agreed() && before == after;
  return {has_sum ? before.sum : 0, keys, has_sum};
}

std::vector<SlotRun> runs_to_read(const Part& earlier, std::span<const client::SlotSum> now) {
  const std::uint64_t row_bytes = earlier.bytes / std::max<std::uint64_t>(earlier.keys(), 1);
  std::vector<SlotRun> runs;
  std::uint64_t gap = 0;  // keys since the last run
  for (std::uint32_t i = 0; i < kPartSlots; ++i) {
    const SavedSlot& saved = earlier.slots[i];
    if (is_current(saved, now[i])) {
      gap += saved.keys;
      continue;
    }
    if (runs.empty() || gap > kMaxGapKeys || gap * row_bytes > kMaxGapBytes) {
      runs.push_back({i, i + 1, saved.keys});
    } else {
      runs.back().end = i + 1;
      runs.back().earlier_keys += gap + saved.keys;
    }
    gap = 0;
  }
  return runs;
}

}  // namespace parley::cli::backup
