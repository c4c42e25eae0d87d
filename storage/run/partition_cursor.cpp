#include "storage/run/partition_cursor.h"

#include "storage/run/block.h"
#include "storage/run/merging_source.h"
#include "storage/sqlite/sqlite_statement.h"

namespace parley::storage {
namespace {

using IndexPtr = std::shared_ptr<const SegmentIndex>;

void throw_if_waiting(bool would_wait) {
  if (would_wait) throw SqliteError{SQLITE_BUSY, "it would wait"};
}

// A query as runs search for it.
struct SoughtInterval {
  explicit SoughtInterval(const PartitionQuery& its_query)
      : query(its_query), after(query.interval.after), end(end_of(query.interval)) {}

  const SoughtKey& start() const { return query.is_backward ? end : after; }
  bool goes_beyond(const Run& run, std::size_t segment) const {
    const std::vector<RunSegment>& all = run.head().segments;
    if (query.is_backward) return is_below(after, all[segment].separator);
    return segment + 1 < all.size() && !is_below(end, all[segment + 1].separator);
  }
  IndexPtr index(const Run& run, std::size_t segment) const {
    IndexPtr found = run.index(segment, query.wait);
    throw_if_waiting(found == nullptr);
    return found;
  }

  const PartitionQuery& query;
  const SoughtKey after, end;
};

// Opens the blocks of a run that the interval touches, in the order of the query.
class PartitionBlocks {
 public:
  PartitionBlocks(const Run& run, std::size_t segment, const SoughtInterval& sought)
      : run_(run), sought_(sought), block_(run.stream(), sought.query.wait) {
    begin_segment(segment);
  }

  BlockReader& block() { return block_; }
  bool open_next() {
    if (next_ == places_.size()) {
      if (!sought_.goes_beyond(run_, segment_)) return false;
      begin_segment(sought_.query.is_backward ? segment_ - 1 : segment_ + 1);
    }
    if (sought_.query.is_backward && next_ >= loaded_) read_behind();
    const BlockPlace& place = places_[next_++];
    sought_.query.is_backward ? block_.open(place) : block_.open_next(place);
    throw_if_waiting(block_.would_wait());
    ++opened_;
    return true;
  }
  std::optional<ByteView> value(Detail detail) {
    const auto bytes = block_.value(detail);
    throw_if_waiting(block_.would_wait());
    return bytes;
  }

 private:
  void begin_segment(std::size_t segment) {
    segment_ = segment;
    places_ = sought_.index(run_, segment)->blocks(sought_.after, sought_.end);
    loaded_ = next_ = 0;
    if (sought_.query.is_backward) {
      std::ranges::reverse(places_);
    } else {
      block_.read_ahead_to(places_.back().at);
    }
  }

  // It reads up to half as many further pages as it has opened blocks.
  void read_behind() {
    const BlockPlace& highest = places_[next_];
    const std::uint64_t max_bytes = opened_ / 2 * kRowBytes;
    loaded_ = next_ + 1;
    while (loaded_ < places_.size() && highest.at - places_[loaded_].at <= max_bytes) ++loaded_;
    block_.load(places_[loaded_ - 1], highest);
  }

  const Run& run_;
  const SoughtInterval& sought_;
  BlockReader block_;
  std::size_t segment_ = 0, opened_ = 0;
  std::vector<BlockPlace> places_;
  std::size_t next_ = 0, loaded_ = 0;  // in `places_`
};

class ForwardCursor final : public EntrySource {
 public:
  ForwardCursor(const Run& run, std::size_t segment, const SoughtInterval& sought)
      : query_(sought.query), blocks_(run, segment, sought) {}

  const RunEntry* next() override {
    do {
      while (const RunEntry* entry = blocks_.block().next()) {
        has_begun_ = has_begun_ || !query_.is_too_low(entry->key);
        if (has_begun_) return query_.is_too_high(entry->key) ? nullptr : entry;
      }
    } while (blocks_.open_next());
    return nullptr;
  }
  std::optional<ByteView> value(Detail detail) override { return blocks_.value(detail); }

 private:
  const PartitionQuery& query_;
  PartitionBlocks blocks_;
  bool has_begun_ = false;
};

// A block can only be decoded from its front, so its entries are kept.
class BackwardCursor final : public EntrySource {
 public:
  BackwardCursor(const Run& run, std::size_t segment, const SoughtInterval& sought)
      : query_(sought.query), blocks_(run, segment, sought) {
    constexpr std::size_t kUsualEntries = 64;
    entries_.reserve(kUsualEntries);
  }

  const RunEntry* next() override {
    if (!entries_.empty()) entries_.pop_back();
    while (entries_.empty()) {
      if (!blocks_.open_next()) return nullptr;
      while (const RunEntry* entry = blocks_.block().next()) {
        if (!has_begun_ && query_.is_too_high(entry->key)) break;
        entries_.push_back(blocks_.block().position());
      }
      has_begun_ = true;
    }
    const RunEntry& entry = entries_.back().entry;
    return query_.is_too_low(entry.key) ? nullptr : &entry;
  }
  std::optional<ByteView> value(Detail detail) override {
    blocks_.block().seek(entries_.back());
    return blocks_.value(detail);
  }

 private:
  const PartitionQuery& query_;
  PartitionBlocks blocks_;
  bool has_begun_ = false;
  std::vector<BlockReader::Position> entries_;
};

class PartitionMerge final : public EntrySource {
 public:
  PartitionMerge(SourcePtr newest, std::span<const RunPtr> runs, const PartitionQuery& query,
                 std::vector<std::size_t>& opened)
      : sought_(query), runs_(runs), opened_(opened), merge_(1 + runs.size(), query.is_backward) {
    unopened_.reserve(runs.size());
    for (std::size_t run = 0; run < runs.size(); ++run) consider(run);
    std::ranges::sort(unopened_, [&query](const Unopened& a, const Unopened& b) {
      return query.is_before(b.start, a.start);
    });
    merge_.add(std::move(newest), 0);
  }

  const RunEntry* next() override {
    for (; !unopened_.empty(); unopened_.pop_back()) {
      const Unopened& one = unopened_.back();
      const RunEntry* entry = merge_.peek();
      if (entry != nullptr && sought_.query.is_before(entry->key, one.start)) break;
      merge_.add(open(*runs_[one.run], one.segment), 1 + one.run);
      opened_.push_back(one.run);
    }
    return merge_.next();
  }
  std::optional<ByteView> value(Detail detail) override { return merge_.value(detail); }

 private:
  struct Unopened {
    std::size_t run, segment;
    KeyView start;   // none of its entries comes before this key
    IndexPtr index;  // which may hold that key
  };

  void consider(std::size_t number) {
    const Run& run = *runs_[number];
    const PartitionQuery& query = sought_.query;
    const KeyView& after = sought_.after.key;
    if (!run.has_keyspace(after.keyspace)) return;
    const std::size_t segment = run.segment_of(sought_.start());
    IndexPtr index = sought_.index(run, segment);
    KeyView start = sought_.start().key;
    bool has_rows = index->may_contain_token(after.keyspace, after.token);
    if (const auto bounds =
            has_rows ? index->bounds_of(after.keyspace, after.token) : std::nullopt) {
      has_rows = !query.is_too_low(bounds->last) && !query.is_too_high(bounds->first);
      start = query.is_backward ? bounds->last : bounds->first;
    }
    if (has_rows || sought_.goes_beyond(run, segment))
      unopened_.push_back({number, segment, start, std::move(index)});
  }

  SourcePtr open(const Run& run, std::size_t segment) const {
    if (sought_.query.is_backward) return std::make_unique<BackwardCursor>(run, segment, sought_);
    return std::make_unique<ForwardCursor>(run, segment, sought_);
  }

  const SoughtInterval sought_;
  const std::span<const RunPtr> runs_;
  std::vector<std::size_t>& opened_;
  std::vector<Unopened> unopened_;  // the last one comes next
  MergingSource merge_;
};

}  // namespace

SourcePtr merge_partition(SourcePtr newest, std::span<const RunPtr> runs,
                          const PartitionQuery& query, std::vector<std::size_t>& opened) {
  if (query.is_too_low(end_of(query.interval))) return newest;
  return std::make_unique<PartitionMerge>(std::move(newest), runs, query, opened);
}

}  // namespace parley::storage
