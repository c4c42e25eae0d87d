// What the disk holds of one range, apart from the journal. A *snapshot* of it never changes, and
// keeps its files from being deleted, so a read or a job can take it along to any thread.
#pragma once

#include <algorithm>
#include <map>
#include <memory>
#include <vector>

#include "storage/manifest/manifest_row.h"
#include "storage/run/run.h"

namespace parley::storage {

struct RangeState {
  RangeNumber range = 0;
  std::uint64_t flush_mark = 0;  // it has all commits up to and with this one, and no later one
  std::vector<RunPtr> runs;      // from new to old
  std::map<std::uint64_t, DueTimes> due_from;  // by run id, as in ManifestRow; none: all are 0
  HintSums hints = {};                         // as in hints/stored_hints.h

  bool is_empty() const { return runs.empty(); }
  std::uint64_t file_bytes() const {
    std::uint64_t sum = 0;
    for (const RunPtr& run : runs) sum += run->info().file_bytes;
    return sum;
  }
};

// The invariant of a range: its runs go from new to old, each comes once, and none has a commit
// behind the flush mark. A stored row that breaks it is damaged, and an edit that does is a bug.
inline bool are_in_order(const std::vector<RunPtr>& runs, std::uint64_t flush_mark) {
  const auto id = [](const RunPtr& run) { return run->info().name.id; };
  const auto commit = [](const RunPtr& run) { return run->head().label.last_commit; };
  const auto fits = [&](const RunPtr& run) {
    return commit(run) <= flush_mark && std::ranges::count(runs, id(run), id) == 1;
  };
  return std::ranges::is_sorted(runs, std::greater(), commit) && std::ranges::all_of(runs, fits);
}

using RangeSnapshot = std::shared_ptr<const RangeState>;

}  // namespace parley::storage
