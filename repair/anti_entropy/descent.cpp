#include "repair/anti_entropy/descent.h"

#include <algorithm>
#include <utility>

namespace parley::repair {
namespace {

// It ends the descent also where splits are very uneven, or a part grows as fast as it is split.
constexpr int kMaxDescentDepth = 12;
constexpr std::size_t kDenseOneIn = 8;

bool reaches(const storage::KeyInterval& interval, const storage::RecordKey& key) {
  return !interval.last || key <= *interval.last;
}

bool goes_beyond(const storage::KeyInterval& interval, const storage::RecordKey& key) {
  return !interval.last || key < *interval.last;
}

}  // namespace

std::vector<IntervalVerdict> judge_intervals(std::span<const AskedInterval> asked,
                                             std::span<const std::uint64_t> sums) {
  using enum IntervalVerdict;
  std::vector<IntervalVerdict> verdicts;
  verdicts.reserve(asked.size());
  auto own = sums.begin();
  for (const AskedInterval& one : asked) {
    const bool is_equal = one.sum && *one.sum == *own++;
    verdicts.push_back(is_equal ? Equal : one.wants_keys ? Listed : Differs);
  }
  if (std::ranges::count(verdicts, Equal) == 0) std::ranges::fill(verdicts, Listed);
  return verdicts;
}

void drop_through(std::vector<storage::KeyInterval>& intervals, const storage::RecordKey& key) {
  std::erase_if(intervals, [&key](const auto& one) { return !goes_beyond(one, key); });
  if (!intervals.empty() && intervals.front().after < key) intervals.front().after = key;
}

void Descent::add(storage::KeyInterval slot, std::uint64_t records) {
  open_.push_back({std::move(slot), records, !is_large(records)});
}

// At least kParts differences pay for the next page, should that have none.
bool Descent::is_dense() const { return differences_ >= std::max(kParts, listed_ / kDenseOneIn); }

std::vector<Descent::Split> Descent::splits() {
  std::vector<Split> splits;
  splitting_.clear();
  if (is_dense()) return splits;
  std::size_t sums = 0;
  for (std::size_t i = 0; i < std::min(open_.size(), kMaxAskedIntervals); ++i) {
    const Open& one = open_[i];
    if (one.sum) ++sums;
    if (!one.needs_split()) continue;
    // A part is to have no less than half the records of the smallest large slot.
    const auto parts =
        std::clamp<std::size_t>(one.records * 2 * kParts / settings_.max_keys, 2, kParts);
    sums += parts;
    if (sums > kMaxAskedSums) break;
    splits.push_back({one.interval, parts});
    splitting_.push_back(i);
  }
  return splits;
}

void Descent::on_split(std::vector<Parts> parts) {
  for (std::size_t i = parts.size(); i-- > 0;) {
    auto at = open_.begin() + static_cast<std::ptrdiff_t>(splitting_[i]);
    const int depth = at->depth + 1;
    at = open_.erase(at);
    const bool is_last_split = parts[i].sums.size() == 1 || depth == kMaxDescentDepth;
    for (std::size_t part = parts[i].sums.size(); part-- > 0;) {
      const auto [sum, records] = parts[i].sums[part];
      const bool is_leaf = is_last_split || !is_large(records / 2);
      at = open_.insert(at, {std::move(parts[i].intervals[part]), records, is_leaf, depth, sum});
    }
  }
}

const IntervalRequest& Descent::request() {
  request_ = {settings_.keyspace, {}, settings_.max_keys, settings_.max_bytes};
  auto& asked = request_.intervals;
  std::size_t sums = 0, bytes = 0;
  for (const Open& one : open_) {
    bytes += bound_bytes(one.interval);
    if (asked.size() == kMaxAskedIntervals) break;
    if (!asked.empty() && bytes > settings_.max_bytes) break;
    if (is_dense()) {
      asked.push_back({one.interval, std::nullopt, true});
    } else if (one.needs_split() || (one.sum && ++sums > kMaxAskedSums)) {
      break;
    } else {
      asked.push_back({one.interval, one.sum, one.is_leaf});
    }
  }
  return request_;
}

storage::RecordKey Descent::position_of(const Bytes& key) const {
  return {request_.intervals.front().interval.after.keyspace, settings_.token_of(key), key};
}

bool Descent::fits(const IntervalReply& reply) const {
  const auto& asked = request_.intervals;
  if (reply.verdicts.size() != asked.size()) return false;
  for (std::size_t i = 0; i < asked.size(); ++i) {
    if (reply.verdicts[i] == IntervalVerdict::Equal && !asked[i].sum) return false;
    if (reply.verdicts[i] == IntervalVerdict::Differs && asked[i].wants_keys) return false;
  }
  std::size_t at = 0;
  for (const storage::ListedKey& listed : reply.page.keys) {
    const storage::RecordKey key = position_of(listed.key);
    while (at < asked.size() && !reaches(asked[at].interval, key)) ++at;
    if (at == asked.size() || key <= asked[at].interval.after) return false;
    if (reply.verdicts[at] != IntervalVerdict::Listed) return false;
  }
  return reply.page.last || !reply.page.keys.empty();
}

Result<std::vector<storage::KeyInterval>> Descent::on_reply(const IntervalReply& reply) {
  if (!fits(reply)) return Error{ErrorCode::InvalidArgument, "intervals do not fit the question"};
  listed_ = reply.page.keys.size();
  differences_ = 0;
  std::optional<storage::RecordKey> page_end;
  if (!reply.page.last) page_end = position_of(reply.page.keys.back().key);
  std::vector<storage::KeyInterval> listed;
  std::vector<Open> left;
  for (std::size_t i = 0; i < reply.verdicts.size(); ++i, open_.pop_front()) {
    Open& one = open_.front();
    const auto& sent_sum = request_.intervals[i].sum;
    const bool is_begun = reply.verdicts[i] == IntervalVerdict::Listed &&
                          (!page_end || one.interval.after < *page_end);
    if (reply.verdicts[i] == IntervalVerdict::Equal) {
      counted_[slot_of(one.interval.after.token)] += *sent_sum;
    } else if (is_begun && (!page_end || !goes_beyond(one.interval, *page_end))) {
      listed.push_back(std::move(one.interval));
    } else {
      if (is_begun) listed.push_back({std::exchange(one.interval.after, *page_end), page_end});
      if (is_begun || sent_sum) one.sum.reset();
      left.push_back(std::move(one));
    }
  }
  open_.insert(open_.begin(), std::move_iterator(left.begin()), std::move_iterator(left.end()));
  return listed;
}

void Descent::on_listed(std::span<const storage::ListedKey> mine, std::size_t differences) {
  differences_ += differences;
  for (const storage::ListedKey& listed : mine) {
    const Token token = settings_.token_of(listed.key);
    counted_[slot_of(token)] += index_term(token, listed.key, listed.digest);
  }
}

}  // namespace parley::repair
