#include "storage/read/interval_sums.h"

#include <algorithm>
#include <utility>

namespace parley::storage {
namespace {

// Goes through the memtable for one turn, and tells how it changes the sums of the runs. It skips
// the records of intervals whose sums are cached, and caches the sums of others.
class SumWalk {
 public:
  // With the change by all records since the key of the call before.
  using See = std::function<void(const KeyView& last, const IntervalSum& change)>;

  SumWalk(const ReadSources& sources, bool may_skip, See see)
      : sources_(sources), may_skip_(may_skip), see_(std::move(see)) {}

  // Gives the bound that was reached; nullopt: the end of the interval.
  std::optional<RecordKey> walk(KeyInterval rest) {
    for (; end_of(rest) > rest.after; ++steps_) {
      if (steps_ >= ReadSources::kMaxWalked) return std::move(rest.after);
      const SumCache::Entry* next = sources_.memtable.sum_cache().behind(rest.after);
      const bool is_in_next = next != nullptr && next->second.after <= rest.after;
      const RecordKey* bound = is_in_next        ? &next->first
                               : next != nullptr ? &next->second.after
                                                 : nullptr;
      const bool is_bounded = bound != nullptr && end_of(rest) >= *bound;
      if (may_skip_ && is_bounded && next->second.after == rest.after) {
        see_(*bound, next->second.change);
        rest.after = *bound;
        continue;
      }
      auto reached = walk_records({rest.after, is_bounded ? *bound : rest.last}, !is_in_next);
      if (!reached) break;
      rest.after = std::move(*reached);
    }
    return std::nullopt;
  }

 private:
  std::optional<RecordKey> walk_records(const KeyInterval& part, bool may_cache) {
    IntervalSum sum;
    std::size_t records = 0;
    auto reached =
        sources_.walk(part, [&](const Version& version, const std::optional<Stored>& in_runs) {
          if (in_runs) {
            const IntervalSum change = sum_change(version.key(), in_runs->digest, version.digest());
            see_(version.key(), change);
            sum += change;
          }
          return ++records < SumCache::kMaxRecords;
        });
    const bool has_met_many_others = reached && records < SumCache::kMaxRecords;
    steps_ += has_met_many_others ? ReadSources::kMaxWalked : records;
    if (!reached) reached = part.last;
    if (may_cache && reached && records >= SumCache::kMaxRecords / 8)
      sources_.memtable.sum_cache().add(part.after, *reached, sum);
    return reached;
  }

  const ReadSources& sources_;
  const bool may_skip_;
  const See see_;
  std::size_t steps_ = 0;
};

// --- sums ---

class StoredSums final : public PooledRead {
 public:
  StoredSums(const ReadSources& sources, std::vector<KeyInterval> intervals,
             Completion<std::vector<IntervalSum>> done)
      : sources_(sources),
        first_(intervals.front().after),
        rest_(std::move(intervals)),
        sums_(rest_.size()),
        done_(std::move(done)) {}

  bool prepare() override {
    RangeSnapshot snapshot = sources_.snapshot_with(range_of(first_.token), first_.keyspace);
    if (walked_.empty() || walked_.back().snapshot != snapshot)
      walked_.push_back({std::move(snapshot), at_, {}});
    Walked& walked = walked_.back();
    SumWalk memtable(sources_, true,
                     [this](const KeyView&, const IntervalSum& change) { sums_[at_] += change; });
    for (; at_ < rest_.size(); ++at_) {
      KeyInterval& interval = rest_[at_];
      auto reached = memtable.walk(interval);
      if (walked.first + walked.intervals.size() == at_) walked.intervals.push_back(interval);
      walked.intervals.back().last = reached ? reached : interval.last;
      if (!reached) continue;
      interval.after = std::move(*reached);
      return false;
    }
    std::erase_if(walked_, [](const Walked& one) { return one.snapshot == nullptr; });
    return !walked_.empty();
  }

  bool step(const Reserve& /*reserve*/) override {
    if (at_ < rest_.size()) return false;
    for (const Walked& walked : std::exchange(walked_, {})) {
      for (const RunPtr& run : walked.snapshot->runs) {
        if (!run->has_keyspace(first_.keyspace)) continue;
        std::size_t at = walked.first;
        for (const IntervalSum& change : run->sum_changes(walked.intervals)) sums_[at++] += change;
      }
    }
    return true;
  }

  void answer(const Status& status) override {
    walked_.clear();
    status ? done_(std::move(sums_)) : done_(status.error());
  }

 private:
  // Differences of the memtable fit only the snapshot of their turn. So where a flush comes between
  // two slices, each part of an interval is summed in its own snapshot.
  struct Walked {
    RangeSnapshot snapshot;
    std::size_t first = 0;  // among all intervals
    std::vector<KeyInterval> intervals;
  };

  const ReadSources& sources_;
  const RecordKey first_;
  std::vector<KeyInterval> rest_;  // from `at_` on, they are yet to be walked
  std::size_t at_ = 0;
  std::vector<Walked> walked_;
  std::vector<IntervalSum> sums_;
  const Completion<std::vector<IntervalSum>> done_;
};

// --- splits ---

// Keys of several sources, each of which stands for the records since its source's previous one.
class KeySample {
 public:
  explicit KeySample(std::size_t parts) : parts_(std::clamp<std::size_t>(parts, 1, 1U << 20)) {}

  std::size_t parts() const { return parts_; }
  // The keys of one source in order, before any run. It keeps at most eight for each part.
  void add(const KeyView& key, std::uint64_t records) {
    records_ += records;
    unsampled_ += records;
    if (unsampled_ < stride_) return;
    keys_.emplace_back(key.copy(), std::exchange(unsampled_, 0));
    if (keys_.size() < 8 * parts_) return;
    stride_ *= 2;
    for (std::size_t i = 1; i < keys_.size(); i += 2)
      keys_[i / 2] = {std::move(keys_[i].first), keys_[i - 1].second + keys_[i].second};
    keys_.resize(keys_.size() / 2);
  }
  void add(Run::Split of_run) {
    if (!of_run.keys.empty()) records_ += of_run.entries * (of_run.keys.size() + 1);
    for (RecordKey& key : of_run.keys) keys_.emplace_back(std::move(key), of_run.entries);
  }
  std::vector<RecordKey> take_cuts(const KeyInterval& interval) {
    std::ranges::sort(keys_);
    std::vector<RecordKey> cuts;
    std::uint64_t passed = 0, part = 0;
    for (auto& [key, records] : keys_) {
      passed += records;
      if (passed >= records_ || end_of(interval) <= key) break;
      const std::uint64_t reached = passed * parts_ / records_;
      if (reached == part || key <= (cuts.empty() ? interval.after : cuts.back())) continue;
      part = reached;
      cuts.push_back(std::move(key));
    }
    return cuts;
  }

 private:
  const std::size_t parts_;
  std::vector<std::pair<RecordKey, std::uint64_t>> keys_;
  std::uint64_t records_ = 0, unsampled_ = 0, stride_ = 1;
};

class StoredSplit final : public PooledRead {
 public:
  StoredSplit(const ReadSources& sources, KeyInterval interval, std::size_t parts,
              Completion<std::vector<RecordKey>> done)
      : sources_(sources),
        interval_(std::move(interval)),
        walked_to_(interval_.after),
        sample_(parts),
        done_(std::move(done)) {}

  bool prepare() override {
    const auto add_new = [this](const KeyView& key, const IntervalSum& change) {
      if (static_cast<std::int64_t>(change.records) > 0) sample_.add(key, change.records);
    };
    // A cached interval cannot be cut, so it serves only once the parts are sure to be as large.
    const bool may_skip =
        turns_++ * ReadSources::kMaxWalked >= sample_.parts() * SumCache::kMaxRecords;
    walked_to_ = SumWalk(sources_, may_skip, add_new).walk({*walked_to_, interval_.last});
    if (walked_to_) return false;
    snapshot_ = sources_.snapshot_with(range_of(interval_.after.token), interval_.after.keyspace);
    return snapshot_ != nullptr;
  }
  bool step(const Reserve& /*reserve*/) override {
    if (walked_to_) return false;
    if (const RangeSnapshot snapshot = std::exchange(snapshot_, nullptr)) {
      for (const RunPtr& run : snapshot->runs) {
        if (run->has_keyspace(interval_.after.keyspace))
          sample_.add(run->split(interval_, sample_.parts()));
      }
    }
    cuts_ = sample_.take_cuts(interval_);
    return true;
  }
  void answer(const Status& status) override {
    snapshot_.reset();
    status ? done_(std::move(cuts_)) : done_(status.error());
  }

 private:
  const ReadSources& sources_;
  const KeyInterval interval_;
  std::optional<RecordKey> walked_to_;  // nullopt: the end
  std::size_t turns_ = 0;
  RangeSnapshot snapshot_;
  KeySample sample_;
  std::vector<RecordKey> cuts_;
  const Completion<std::vector<RecordKey>> done_;
};

}  // namespace

std::unique_ptr<PooledRead> make_sums(const ReadSources& sources,
                                      std::vector<KeyInterval> intervals,
                                      Completion<std::vector<IntervalSum>> done) {
  PARLEY_CHECK(!intervals.empty());
  return std::make_unique<StoredSums>(sources, std::move(intervals), std::move(done));
}

std::unique_ptr<PooledRead> make_split(const ReadSources& sources, KeyInterval interval,
                                       std::size_t parts, Completion<std::vector<RecordKey>> done) {
  return std::make_unique<StoredSplit>(sources, std::move(interval), parts, std::move(done));
}

}  // namespace parley::storage
