#include "storage/read/token_sizes.h"

#include <algorithm>
#include <map>
#include <utility>

#include "storage/run/segment_index.h"

namespace parley::storage {
namespace {

// Adds up sizes by token. When it is full, it forgets all but the largest.
class TokenTally {
 public:
  // Records are differences, as in IntervalSum, and wrap around where erasures prevail.
  void add(Token token, std::uint64_t records, std::uint64_t bytes) {
    if (sizes_.size() >= kMaxTokens) keep_largest(kMaxTokens / 8);
    TokenSize& size = sizes_[token];
    size = {token, size.records + records, size.bytes + bytes};
  }
  std::vector<TokenSize> largest(std::size_t count) {
    keep_largest(count);
    std::vector<TokenSize> out = all();
    for (TokenSize& size : out) size.records = at_least_zero(size.records);
    return out;
  }

 private:
  static constexpr std::size_t kMaxTokens = 1024;

  static std::uint64_t at_least_zero(std::uint64_t sum) { return sum > INT64_MAX ? 0 : sum; }
  std::vector<TokenSize> all() const {
    std::vector<TokenSize> out;
    out.reserve(sizes_.size());
    for (const auto& [token, size] : sizes_) out.push_back(size);
    return out;
  }
  void keep_largest(std::size_t count) {
    if (sizes_.size() <= count) return;
    std::vector<TokenSize> sizes = all();
    sizes_.clear();
    const auto end = sizes.begin() + static_cast<std::ptrdiff_t>(count);
    for (const auto measure : {&TokenSize::records, &TokenSize::bytes}) {
      std::ranges::nth_element(sizes, end, std::greater(), [measure](const TokenSize& size) {
        return at_least_zero(size.*measure);
      });
      for (auto size = sizes.begin(); size != end; ++size) sizes_[size->token] = *size;
    }
  }

  std::map<Token, TokenSize> sizes_;
};

void tally_run(const Run& run, KeyspaceNumber keyspace, TokenTally& tally) {
  constexpr std::size_t kMaxIndexesRead = 4;
  std::optional<TokenSize> previous;
  // The numbers are those of the whole run before the separator.
  const auto pass = [&](ByteView separator, std::uint64_t records, std::uint64_t bytes) {
    const RecordKey key = key_of_separator(separator);
    if (key.keyspace != keyspace) return;
    if (previous && previous->token == key.token)
      tally.add(key.token, records - previous->records, bytes - previous->bytes);
    previous = TokenSize{key.token, records, bytes};
  };
  const RunHead& head = run.head();
  if (head.segments.size() > kMaxIndexesRead) {
    for (std::size_t i = 1; i < head.segments.size(); ++i)
      pass(head.segments[i].separator, head.segments[i].before.records,
           head.segments[i - 1].sums_at);
    return;
  }
  std::uint64_t blocks = 0;
  for (std::size_t segment = 0; segment < head.segments.size(); ++segment) {
    const auto index = run.index(segment);
    const std::vector<BlockPlace> places = index->blocks();
    const std::vector<Bytes> separators = index->separators();
    for (std::size_t i = 0; i < places.size(); ++i)
      pass(separators[i], blocks++ * (head.entries - head.erasures) / head.blocks, places[i].at);
  }
}

// It takes the ranges in turn: first their part of the memtable, then their runs.
class TokenSizes final : public PooledRead {
 public:
  TokenSizes(const ReadSources& sources, KeyspaceNumber keyspace, std::size_t count,
             Completion<std::vector<TokenSize>> done)
      : sources_(sources), keyspace_(keyspace), count_(count), done_(std::move(done)) {}

  bool prepare() override {
    auto rest = KeyInterval::of_tokens(keyspace_, first_token_of(range_), last_token_of(range_));
    if (walked_to_) rest.after = *walked_to_;
    walked_to_ = sources_.walk(rest, [this](const Version& version, const auto& in_runs) {
      const KeyView key = version.key();
      if (in_runs && version.digest() != 0)
        tally_.add(key.token, in_runs->digest == 0 ? 1 : 0,
                   key.key.size() + version.value().size());
      return true;
    });
    if (!walked_to_) snapshot_ = sources_.snapshot_with(range_++, keyspace_);
    return snapshot_ != nullptr;
  }
  bool step(const Reserve& /*reserve*/) override {
    if (const RangeSnapshot snapshot = std::exchange(snapshot_, nullptr)) {
      for (const RunPtr& run : snapshot->runs) {
        if (run->has_keyspace(keyspace_)) tally_run(*run, keyspace_, tally_);
      }
    }
    return range_ == kRanges;
  }
  void answer(const Status& status) override {
    snapshot_.reset();
    status ? done_(tally_.largest(count_)) : done_(status.error());
  }

 private:
  const ReadSources& sources_;
  const KeyspaceNumber keyspace_;
  const std::size_t count_;
  RangeNumber range_ = 0;
  std::optional<RecordKey> walked_to_;  // nullopt: the range is not begun
  RangeSnapshot snapshot_;
  TokenTally tally_;
  const Completion<std::vector<TokenSize>> done_;
};

}  // namespace

std::unique_ptr<PooledRead> make_token_sizes(const ReadSources& sources, KeyspaceNumber keyspace,
                                             std::size_t count,
                                             Completion<std::vector<TokenSize>> done) {
  return std::make_unique<TokenSizes>(sources, keyspace, count, std::move(done));
}

}  // namespace parley::storage
