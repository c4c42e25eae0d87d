#include "storage/compaction/compaction_policy.h"

#include <tuple>

#include "storage/compaction/write_rate.h"

namespace parley::storage {
namespace {

constexpr std::uint64_t kSmallCompaction = 16_MiB;  // it holds nothing up for long
// Runs that get smaller and smaller form no tier. From so many on, they are merged anyway.
constexpr std::size_t kCrowdedRuns = 30;
static_assert(kCrowdedRuns < kSlowdownRuns);
// All files as a multiple of the live data. The rest up to 3 and to 2 is for the next flushes.
constexpr double kMaxBusyFiles = 2.7, kMaxIdleFiles = 1.9;
constexpr std::uint64_t kMinBoundedBytes = 4_MiB;  // with less live data, fixed costs prevail

double share_of(std::uint64_t part, std::uint64_t whole) {
  return static_cast<double>(part) / static_cast<double>(std::max<std::uint64_t>(whole, 1));
}

std::uint64_t unwritten_bytes(std::span<const Compaction> running) {
  std::uint64_t sum = 0;
  for (const auto& one : running) {
    sum += one.needed_bytes - std::min(one.needed_bytes, one.written_bytes);
  }
  return sum;
}

struct StoreShape {
  explicit StoreShape(std::span<const RangeShape> ranges) {
    for (const RangeShape& shape : ranges) {
      const std::uint64_t copy = shape.merged_file_bytes();
      files += shape.sum(&RunShape::file_bytes);
      live += shape.live_bytes();
      copies += copy;
      largest_copy = std::max(largest_copy, copy);
    }
  }
  std::uint64_t files = 0, live = 0, copies = 0, largest_copy = 0;
};

class CompactionChooser {
 public:
  explicit CompactionChooser(const CompactionPolicy& policy)
      : policy_(policy), store_(policy.ranges), claimed_(unwritten_bytes(policy.running)) {
    const auto room = static_cast<std::uint64_t>(policy.disk.room());
    // Even on a full disk a range is not rewritten for a trifle, as long as deletes are taken.
    const double trifle = policy.disk.may_grow(Purpose::Delete) ? 1. / 256 : 0;
    max_garbage_share_ =
        std::clamp(share_of(room, store_.files), trifle, policy.is_idle ? 0.25 : 2);
    min_garbage_ = std::clamp<std::uint64_t>(room / kRanges / 4, 1, CompactionPolicy::kMinGarbage);
    if (store_.live >= kMinBoundedBytes && is_large_share(store_.largest_copy, store_.copies))
      bound_files();
  }

  CompactionChoice choose() {
    for (RangeNumber range = 0; range < policy_.ranges.size(); ++range) {
      const RangeShape& shape = policy_.ranges[range];
      if (shape.runs.empty()) continue;
      can_progress_ = std::ranges::count(policy_.running, range, &Compaction::range) > 0;
      offer_all_runs(range, shape);
      offer_tiers(range, shape);
      if (can_progress_) choice_.debt = std::max(choice_.debt, compaction_debt(shape.runs.size()));
    }
    return choice_;
  }

 private:
  using Reason = Compaction::Reason;

  void bound_files() {
    const auto ballast = static_cast<std::uint64_t>(policy_.disk.ballast);
    // No compaction helps against a journal that is as large as the data.
    const std::uint64_t journal = std::min(policy_.journal_bytes, store_.live / 5 * 2);
    files_ = store_.files + journal;
    copying_ = policy_.discarded_bytes;
    for (const Compaction& one : policy_.running) copying_ += one.needed_bytes;
    const double peak = share_of(files_ + std::max(store_.largest_copy, ballast), store_.live);
    if (peak > kMaxBusyFiles) max_garbage_share_ = std::min(max_garbage_share_, 1. / 6);
    if (policy_.is_idle &&
        share_of(store_.files + policy_.ballast(0).bytes, store_.live) > kMaxIdleFiles) {
      max_garbage_share_ = std::min(max_garbage_share_, 1. / 16);
    }
    for (const Compaction& one : policy_.running) {
      const double excess = (peak - kMaxBusyFiles) / (3 - kMaxBusyFiles);
      // Writers never stand still for this.
      choice_.debt = std::max(choice_.debt, 0.75 * std::min(excess, overwritten_meanwhile(one)));
    }
  }

  // 1: an eighth of its range. Deletes and new keys hardly count.
  double overwritten_meanwhile(const Compaction& one) const {
    if (one.reason != Reason::Garbage) return 0;
    std::uint64_t bytes = 0;
    for (const RunShape& run : std::span(policy_.ranges[one.range].runs).first(one.newer_runs))
      bytes += run.bytes - static_cast<std::uint64_t>(std::max<std::int64_t>(run.live_bytes, 0));
    return std::min(1., 8 * share_of(bytes, one.needed_bytes));
  }

  bool copies_too_much(const Compaction& one) const {
    return is_large_share(std::min(copying_, one.needed_bytes), store_.files) &&
           share_of(files_ + copying_ + one.needed_bytes, store_.live) > kMaxBusyFiles;
  }

  void offer_all_runs(RangeNumber range, const RangeShape& shape) {
    Compaction all{range, Reason::Garbage, shape.runs.size(), shape.sum(&RunShape::file_bytes),
                   shape.merged_file_bytes()};
    const bool counts_files = policy_.is_idle || min_garbage_ < CompactionPolicy::kMinGarbage;
    const std::uint64_t garbage =
        shape.garbage_bytes() + (counts_files ? shape.needless_file_bytes() : 0);
    const double share = share_of(garbage, shape.live_bytes());
    const double max_share = std::min(max_garbage_share_, 0.7 + 0.6 * share_of(range, kRanges));
    if (garbage >= min_garbage_ && share >= max_share) {
      offer(all, share);
    } else if (std::ranges::any_of(shape.runs, &RunShape::has_rot)) {
      all.reason = Reason::Rot;
      offer(all, 0);
    } else if (shape.is_requested &&
               std::ranges::count(policy_.running, Reason::Request, &Compaction::reason) == 0) {
      all.reason = Reason::Request;
      offer(all, share);
    }
  }

  // Of the tiers that can begin, the one with the most runs wins.
  void offer_tiers(RangeNumber range, const RangeShape& shape) {
    const std::size_t width =
        policy_.merged_runs == 0 ? 7 + range % 4 : std::max<std::size_t>(policy_.merged_runs, 2);
    const double factor =
        shape.runs.size() >= kCrowdedRuns ? 0.5 : static_cast<double>(width) - 1.5;
    Compaction tier{range, Reason::Tier};
    std::uint64_t newer = 0, seeks = 0, max_needed = shape.merged_file_bytes();
    for (const RunShape& run : shape.runs) {
      tier.read_bytes += run.file_bytes;
      if (run.has_erasures) max_needed += run.file_bytes;  // only the oldest run drops them
      tier.needed_bytes = std::min(tier.read_bytes, max_needed);
      if (++tier.runs >= width && share_of(newer, run.bytes) >= factor) {
        offer(tier, static_cast<double>(shape.runs.size() + tier.runs));
      }
      if (tier.runs > 1 && run.seeks > 0) offer_for_seeks(tier, seeks += run.seeks);
      newer += run.bytes;
    }
  }

  // Nothing depends on such a merge, so it does not wait for room.
  void offer_for_seeks(Compaction one, std::uint64_t seeks) {
    one.reason = Reason::Seeks;
    const double wasted = share_of(seeks * CompactionPolicy::kSeekBytes, one.read_bytes);
    if (seeks >= CompactionPolicy::kMinSeeks && wasted >= 1 && fits(one, 0))
      offer(one, static_cast<double>(one.runs));
  }

  void offer(const Compaction& one, double urgency) {
    if (one.reason != Reason::Tier && is_merging_all(one.range)) return;
    if (!fits(one, 0)) {
      auto& smallest = choice_.lacks_room;
      if (!smallest || one.needed_bytes < smallest->needed_bytes) smallest = one;
      return;
    }
    can_progress_ = true;
    if (!fits(one, claimed_) || !has_thread(one) || !has_its_runs(one) || outruns_deletions(one) ||
        copies_too_much(one)) {
      if (one.reason != Reason::Garbage) return;
      choice_.waiting_bytes = std::max(choice_.waiting_bytes, one.needed_bytes);
      return;
    }
    const Rank rank{policy_.ranges[one.range].runs.size() >= kCrowdedRuns, one.reason, urgency};
    if (choice_.next && rank <= rank_) return;
    choice_.next = one;
    rank_ = rank;
  }

  bool is_merging_all(RangeNumber range) const {
    return std::ranges::any_of(policy_.running, [this, range](const Compaction& one) {
      return one.range == range && one.newer_runs + one.runs == policy_.ranges[range].runs.size();
    });
  }

  bool fits(const Compaction& one, std::uint64_t claimed) const {
    // Even one that writes no run needs a commit.
    const std::uint64_t needed = std::max<std::uint64_t>(one.needed_bytes, 1);
    return needed <= policy_.max_file_bytes &&
           static_cast<std::int64_t>(needed + claimed) <= policy_.disk.room_to_compact();
  }

  // On a full disk one merge follows the other, and their old files must not pile up.
  bool outruns_deletions(const Compaction& one) const {
    const DiskBudget& disk = policy_.disk;
    return one.reason == Reason::Garbage &&
           static_cast<std::int64_t>(policy_.discarded_bytes) > disk.room() + disk.reserve / 64;
  }

  bool has_thread(const Compaction& one) const {
    const std::size_t threads = policy_.running.size() + 1;
    if (threads != policy_.threads) return threads < policy_.threads;
    std::uint64_t smallest = one.read_bytes, largest = one.read_bytes;
    for (const Compaction& other : policy_.running) {
      smallest = std::min(smallest, other.read_bytes);
      largest = std::max(largest, other.read_bytes);
    }
    return smallest <= std::max(kSmallCompaction, largest / 8);
  }

  // In one range a compaction has to be smaller than those that it runs beside. Otherwise they
  // could overlap in time for ever, and the runs under them would never have their turn.
  bool has_its_runs(const Compaction& one) const {
    return std::ranges::all_of(policy_.running, [&one](const Compaction& other) {
      return other.range != one.range ||
             (one.runs <= other.newer_runs && one.read_bytes < other.read_bytes);
    });
  }

  using Rank = std::tuple<bool, Reason, double>;
  const CompactionPolicy& policy_;
  const StoreShape store_;
  const std::uint64_t claimed_;
  std::uint64_t files_ = 0, copying_ = 0;  // 0 unless bound_files() applies
  double max_garbage_share_ = 0;
  std::uint64_t min_garbage_ = 0;
  bool can_progress_ = false;  // of the range at hand: waiting would help its writers
  CompactionChoice choice_;
  Rank rank_;  // of `choice_.next`
};

}  // namespace

CompactionChoice CompactionPolicy::choose() const { return CompactionChooser(*this).choose(); }

CompactionRoom CompactionPolicy::room_to_keep(std::uint64_t waiting_bytes) const {
  const StoreShape store(ranges);
  const std::uint64_t largest = store.largest_copy;
  std::uint64_t returning = discarded_bytes;
  for (const Compaction& one : running) returning += one.written_bytes;
  const auto kept = [&](std::uint64_t bytes) {
    return static_cast<std::int64_t>(
        std::max(unwritten_bytes(running), bytes - std::min(bytes, returning)));
  };
  return {kept(waiting_bytes), kept(largest),
          kept(largest + store.copies / kRanges) - kept(largest)};
}

// It is never more than what the disk budget sets aside.
BallastSize CompactionPolicy::ballast(std::uint64_t max_flush) const {
  const StoreShape store(ranges);
  const auto reserve = static_cast<std::uint64_t>(disk.reserve);
  if (store.largest_copy <= BallastSize::needless_up_to(reserve)) return {};
  // A flush that frees room is no larger than the range under it.
  const auto flush = static_cast<std::int64_t>(std::min(max_flush, store.largest_copy));
  const std::uint64_t whole = store.largest_copy +
                              static_cast<std::uint64_t>(DiskBudget::as_run(flush)) +
                              std::min(store.copies / kRanges, reserve / 8);
  // A second copy of nearly everything would double the files of an idle store.
  const std::uint64_t cap = store.live / 4 * 3;
  const bool is_capped = whole > cap && static_cast<std::uint64_t>(disk.room()) > 2 * store.live;
  return {is_capped ? cap : whole, is_capped};
}

}  // namespace parley::storage
