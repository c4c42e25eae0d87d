#include "storage/read/interval_sums.h"

#include <algorithm>
#include <utility>

namespace parley::storage {
namespace {

KeyInterval hull_of(const std::vector<KeyInterval>& intervals) {
  return {intervals.front().after, intervals.back().last};
}

bool lies_in_old_table(const ReadSources& sources, const KeyInterval& interval) {
  return sources.manifest.snapshot(range_of(interval.after.token))->old_table != nullptr;
}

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
    std::size_t records = 0;
    const auto add = [&](const Version& version, const std::optional<Stored>& in_runs) {
      if (in_runs) sums_[at_] += sum_change(version.key(), in_runs->digest, version.digest());
      return ++records < ReadSources::kMaxWalked;
    };
    for (; at_ < rest_.size(); ++at_) {
      KeyInterval& interval = rest_[at_];
      auto reached = sources_.walk(interval, add);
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

class ListedSums final : public Listing {
 public:
  ListedSums(const ReadSources& sources, std::vector<KeyInterval> intervals,
             Completion<std::vector<IntervalSum>> done)
      : Listing(sources, hull_of(intervals)),
        intervals_(std::move(intervals)),
        sums_(intervals_.size()),
        done_(std::move(done)) {}

 private:
  bool take(const RunEntry& entry, EntrySource& /*source*/, const Reserve& /*reserve*/) override {
    while (at_ + 1 < intervals_.size() && entry.key > end_of(intervals_[at_])) ++at_;
    if (entry.key > intervals_[at_].after) sums_[at_] += sum_change(entry.key, 0, entry.digest);
    return true;
  }
  void give(const Status& status) override {
    status ? done_(std::move(sums_)) : done_(status.error());
  }

  const std::vector<KeyInterval> intervals_;
  std::size_t at_ = 0;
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
  void add(const KeyView& key) {
    if (++records_ % stride_ != 0) return;
    keys_.emplace_back(key.copy(), stride_);
    if (keys_.size() < 8 * parts_) return;
    stride_ *= 2;
    for (std::size_t i = 1; i < keys_.size(); i += 2)
      keys_[i / 2] = {std::move(keys_[i].first), stride_};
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
  std::uint64_t records_ = 0, stride_ = 1;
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
    const auto add_new = [this](const Version& version, const std::optional<Stored>& in_runs) {
      if (in_runs && in_runs->digest == 0 && version.digest() != 0) sample_.add(version.key());
      return true;
    };
    walked_to_ = sources_.walk({*walked_to_, interval_.last}, add_new);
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
  RangeSnapshot snapshot_;
  KeySample sample_;
  std::vector<RecordKey> cuts_;
  const Completion<std::vector<RecordKey>> done_;
};

class ListedSplit final : public Listing {
 public:
  ListedSplit(const ReadSources& sources, KeyInterval interval, std::size_t parts,
              Completion<std::vector<RecordKey>> done)
      : Listing(sources, interval),
        interval_(std::move(interval)),
        sample_(parts),
        done_(std::move(done)) {}

 private:
  bool take(const RunEntry& entry, EntrySource& /*source*/, const Reserve& /*reserve*/) override {
    sample_.add(entry.key);
    return true;
  }
  void give(const Status& status) override {
    status ? done_(sample_.take_cuts(interval_)) : done_(status.error());
  }

  const KeyInterval interval_;
  KeySample sample_;
  const Completion<std::vector<RecordKey>> done_;
};

}  // namespace

std::unique_ptr<PooledRead> make_sums(const ReadSources& sources,
                                      std::vector<KeyInterval> intervals,
                                      Completion<std::vector<IntervalSum>> done) {
  PARLEY_CHECK(!intervals.empty());
  if (lies_in_old_table(sources, intervals.front()))
    return std::make_unique<ListedSums>(sources, std::move(intervals), std::move(done));
  return std::make_unique<StoredSums>(sources, std::move(intervals), std::move(done));
}

std::unique_ptr<PooledRead> make_split(const ReadSources& sources, KeyInterval interval,
                                       std::size_t parts, Completion<std::vector<RecordKey>> done) {
  if (lies_in_old_table(sources, interval))
    return std::make_unique<ListedSplit>(sources, std::move(interval), parts, std::move(done));
  return std::make_unique<StoredSplit>(sources, std::move(interval), parts, std::move(done));
}

}  // namespace parley::storage
