#include "tools/cli/backup/reuse.h"

#include <algorithm>

namespace parley::cli::backup {
namespace {

constexpr std::uint64_t kMaxGapKeys = 32, kMaxGapBytes = 64_KiB;
constexpr std::size_t kQuarters = 4;
// Where two steps in a row have found nothing current, so few intervals are read without asking.
constexpr std::size_t kMaxUnaskedIntervals = 8;

}  // namespace

bool is_current(const SavedSlot& saved, const client::SlotSum& now) {
  return saved.has_sum && now.is_agreed() && saved.sum == now.sum;
}

SavedSlot saved_slot(SavedSlot read, const client::SlotSum& before, const client::SlotSum& after) {
  read.has_sum = before.is_agreed() && before == after;
  read.sum = read.has_sum ? before.sum : 0;
  return read;
}

std::vector<Descent::Group> Descent::Group::quarters() const {
  const std::size_t size = end - first;
  std::vector<Group> out(std::min(size, kQuarters));
  for (std::size_t i = 0; i < out.size(); ++i)
    out[i] = {first + i * size / out.size(), first + (i + 1) * size / out.size()};
  return out;
}

Descent::Descent(Intervals& intervals) : intervals_(intervals) {
  for (std::size_t first = 0, end = 0; first < intervals.size(); first = end) {
    end = end_of_slot(intervals, first);
    if (end - first > 1) differing_.push_back({first, end});
  }
}

std::vector<client::KeyInterval> Descent::next_questions() {
  std::vector<client::KeyInterval> out;
  asked_.clear();
  while (!differing_.empty() && out.size() + kQuarters <= client::kMaxSummedIntervals) {
    asked_.push_back(differing_.front());
    differing_.pop_front();
    for (const Group& one : asked_.back().quarters())
      out.push_back(keys_of(intervals_, one.first, one.end));
  }
  return out;
}

void Descent::answered(std::span<const client::SlotSum> sums) {
  std::size_t next = 0;
  for (const Group& group : asked_) {
    std::vector<Group> differing;
    for (const Group& one : group.quarters()) {
      const auto intervals = std::span(intervals_).subspan(one.first, one.end - one.first);
      if (is_current(total_of(intervals), sums[next++])) {
        for (SavedInterval& interval : intervals) interval.is_current = true;
      } else {
        differing.push_back(one);
      }
    }
    const bool all_differ = differing.size() == kQuarters;
    const std::size_t unasked = all_differ && group.siblings_differ ? kMaxUnaskedIntervals : 1;
    for (const Group& one : differing) {
      if (one.end - one.first > unasked) differing_.push_back({one.first, one.end, all_differ});
    }
  }
}

std::vector<ScanRun> runs_to_read(const Intervals& earlier, std::uint64_t row_bytes) {
  std::vector<ScanRun> runs;
  std::uint64_t gap = 0;  // records since the last run, at least
  for (std::size_t i = 0; i < earlier.size(); ++i) {
    const SavedInterval& one = earlier[i];
    if (one.is_current) {
      // Tombstones are no keys, but a scan has to read them.
      if (one.saved.sum != 0) gap += one.is_dense ? kMaxGapKeys + 1 : std::max(one.saved.keys, 1U);
      continue;
    }
    if (runs.empty() || gap > kMaxGapKeys || gap * row_bytes > kMaxGapBytes) runs.push_back({i, i});
    for (ScanRun& run = runs.back(); run.end <= i; ++run.end) run.earlier += earlier[run.end].saved;
    gap = 0;
  }
  return runs;
}

}  // namespace parley::cli::backup
