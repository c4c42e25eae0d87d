#include "storage/run/run_cursor.h"

#include "storage/run/block.h"
#include "storage/run/merging_source.h"

namespace parley::storage {
namespace {

class SingleRunCursor final : public EntrySource {
 public:
  SingleRunCursor(RunPtr run, std::optional<KeyInterval> interval)
      : run_(std::move(run)),
        interval_(std::move(interval)),
        block_(run_->stream()),
        last_segment_(run_->head().segments.size() - 1) {
    if (!interval_) return;
    segment_ = run_->segment_of(after_.emplace(interval_->after));
    last_segment_ = run_->segment_of(last_.emplace(end_of(*interval_)));
  }

  const RunEntry* next() override {
    do {
      while (const RunEntry* entry = block_.next()) {
        if (last_ && entry->key > last_->key) return nullptr;
        if (!after_ || entry->key > after_->key) return entry;
      }
    } while (open_next_block());
    return nullptr;
  }
  std::optional<ByteView> value(Detail detail) override {
    if (is_read_ahead_due_ && block_.reads_large_value(detail)) read_ahead();
    return block_.value(detail);
  }

 private:
  // A cursor that passes so many blocks at the front of a run has entered its first segment.
  static constexpr std::size_t kFrontBlocks = 4;
  static constexpr std::uint64_t kMaxReadAheadBytes = 4_MiB;

  bool open_next_block() {
    const bool has_begun = !places_.empty();
    for (; next_ >= places_.size(); ++segment_) {
      if (segment_ > last_segment_) return false;
      const auto index = run_->index(segment_);
      next_ = after_ && places_.empty() ? index->find(*after_).second : 0;
      places_ = index->blocks();
      if (last_ && segment_ == last_segment_) places_.resize(index->find(*last_).second + 1);
      block_.read_ahead_to(places_.back().at);
    }
    if (has_begun && next_ == (segment_ == 1 ? kFrontBlocks : 0)) enter_segment();
    block_.open_next(places_[next_++]);
    return true;
  }

  // A listing takes a new cursor for each step, so no cursor knows how long the listing is. But the
  // more it lists, the more segments it enters, and so that is when the kernel reads ahead. Where
  // large values lie between the blocks, it does so only once one of them is wanted.
  void enter_segment() {
    read_ahead_from_ =
        next_ > 0 ? places_[next_ - 1].at : run_->head().segments[segment_ - 2].sums_at;
    is_read_ahead_due_ = true;
    if (places_.back().at <= read_ahead_from_ + 2 * kRowBytes * places_.size()) read_ahead();
  }

  // It covers this segment and the next one. Where the interval ends in that, only its index is
  // sure to be needed.
  void read_ahead() {
    is_read_ahead_due_ = false;
    const auto advise = [this](std::uint64_t from, std::uint64_t to) {
      run_->stream().read_ahead(from, std::min(to, from + kMaxReadAheadBytes));
    };
    if (segment_ > last_segment_) return advise(read_ahead_from_, places_.back().at + 1);
    const RunSegment& following = run_->head().segments[segment_];
    if (segment_ < last_segment_ || !last_) return advise(read_ahead_from_, following.sums_at);
    advise(read_ahead_from_, places_.back().at + 1);
    advise(following.index_at, following.sums_at);
  }

  const RunPtr run_;
  const std::optional<KeyInterval> interval_;
  std::optional<SoughtKey> after_, last_;
  BlockReader block_;
  std::size_t segment_ = 0, last_segment_;  // those still to begin
  std::vector<BlockPlace> places_;
  std::size_t next_ = 0;
  std::uint64_t read_ahead_from_ = 0;
  bool is_read_ahead_due_ = false;
};

}  // namespace

SourcePtr run_cursor(RunPtr run, const KeyInterval& interval) {
  return std::make_unique<SingleRunCursor>(std::move(run), interval);
}

SourcePtr run_cursor(RunPtr run) {
  return std::make_unique<SingleRunCursor>(std::move(run), std::nullopt);
}

SourcePtr merge_sources(std::vector<SourcePtr> sources) {
  if (sources.size() == 1) return std::move(sources.front());
  return std::make_unique<MergingSource>(std::move(sources));
}

SourcePtr merge_runs(std::span<const RunPtr> runs, const KeyInterval& interval) {
  std::vector<SourcePtr> sources;
  for (const RunPtr& run : runs) {
    if (run->has_keyspace(interval.after.keyspace)) sources.push_back(run_cursor(run, interval));
  }
  return merge_sources(std::move(sources));
}

SourcePtr merge_runs(std::span<const RunPtr> runs) {
  std::vector<SourcePtr> sources;
  for (const RunPtr& run : runs) sources.push_back(run_cursor(run));
  return merge_sources(std::move(sources));
}

}  // namespace parley::storage
