#include "storage/run/run_cursor.h"

#include "storage/run/block.h"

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
  std::optional<ByteView> value(Detail detail) override { return block_.value(detail); }

 private:
  bool open_next_block() {
    for (; next_ >= places_.size(); ++segment_) {
      if (segment_ > last_segment_) return false;
      const auto index = run_->index(segment_);
      next_ = after_ && places_.empty() ? index->find(*after_).second : 0;
      places_ = index->blocks();
      if (last_ && segment_ == last_segment_) places_.resize(index->find(*last_).second + 1);
      block_.read_ahead_to(places_.back().at);
    }
    block_.open(places_[next_++]);
    return true;
  }

  const RunPtr run_;
  const std::optional<KeyInterval> interval_;
  std::optional<SoughtKey> after_, last_;
  BlockReader block_;
  std::size_t segment_ = 0, last_segment_;  // those still to begin
  std::vector<BlockPlace> places_;
  std::size_t next_ = 0;
};

class MergingSource final : public EntrySource {
 public:
  explicit MergingSource(std::vector<SourcePtr> sources)
      : sources_(std::move(sources)), given_(sources_.size()) {
    for (std::size_t age = 0; age < sources_.size(); ++age) order_.push_back({nullptr, age});
  }

  const RunEntry* next() override {
    while (given_ > 0) advance(--given_);
    if (order_.empty()) return nullptr;
    const RunEntry* const newest = order_.front().entry;
    for (given_ = 1; given_ < order_.size() && order_[given_].entry->key == newest->key;) ++given_;
    if (given_ == 1) return newest;
    merged_ = *newest;
    merged_.replaced = order_[given_ - 1].entry->replaced;
    merged_.replaced_bytes = order_[given_ - 1].entry->replaced_bytes;
    return &merged_;
  }
  std::optional<ByteView> value(Detail detail) override {
    return sources_[order_.front().age]->value(detail);
  }

 private:
  struct Front {
    const RunEntry* entry;
    std::size_t age;
    bool is_before(const Front& other) const {
      const auto order = entry->key <=> other.entry->key;
      return std::is_eq(order) ? age < other.age : std::is_lt(order);
    }
  };

  // Sources are few, and the largest mostly stays in front, so this is cheaper than a heap.
  void advance(std::size_t at) {
    const Front front{sources_[order_[at].age]->next(), order_[at].age};
    for (; at + 1 < order_.size() && (front.entry == nullptr || order_[at + 1].is_before(front));
         ++at)
      order_[at] = order_[at + 1];
    order_[at] = front;
    if (front.entry == nullptr) order_.pop_back();
  }

  const std::vector<SourcePtr> sources_;
  std::vector<Front> order_;  // by key, and then from new to old
  std::size_t given_;         // so many at its front have the key that was given last
  RunEntry merged_;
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

SourcePtr merge_runs(std::span<const RunPtr> runs, const KeyInterval& interval, SourcePtr oldest) {
  std::vector<SourcePtr> sources;
  for (const RunPtr& run : runs) {
    if (run->has_keyspace(interval.after.keyspace)) sources.push_back(run_cursor(run, interval));
  }
  if (oldest) sources.push_back(std::move(oldest));
  return merge_sources(std::move(sources));
}

SourcePtr merge_runs(std::span<const RunPtr> runs, SourcePtr oldest) {
  std::vector<SourcePtr> sources;
  for (const RunPtr& run : runs) sources.push_back(run_cursor(run));
  if (oldest) sources.push_back(std::move(oldest));
  return merge_sources(std::move(sources));
}

}  // namespace parley::storage
