#include "storage/memtable/sum_cache.h"

#include "storage/run/entry.h"

namespace parley::storage {

const SumCache::Entry* SumCache::behind(const KeyView& key) const {
  const auto& sums = ranges_[range_of(key.token)];
  const auto at = sums.upper_bound(key);
  return at == sums.end() ? nullptr : &*at;
}

void SumCache::add(const RecordKey& after, const RecordKey& last, IntervalSum change) {
  Entry entry{last, {after, change}};
  for (RangeNumber range = 0; bytes_ + bytes_of(entry) > max_bytes_; ++range) {
    if (range == kRanges) return;
    clear((range_of(after.token) + 1 + range) % kRanges);  // its own range goes last
  }
  bytes_ += bytes_of(entry);
  ranges_[range_of(after.token)].insert(std::move(entry));
}

void SumCache::change(const Version& version, std::uint64_t replaced) {
  if (bytes_ == 0) return;
  const KeyView key = version.key();
  auto& sums = ranges_[range_of(key.token)];
  const auto at = sums.lower_bound(key);
  if (at == sums.end() || key <= at->second.after) return;
  at->second.change += sum_change(key, replaced, version.digest());
  if (++at->second.writes < kMaxRecords) return;
  bytes_ -= bytes_of(*at);
  sums.erase(at);
}

void SumCache::clear(RangeNumber range) {
  for (const Entry& entry : ranges_[range]) bytes_ -= bytes_of(entry);
  ranges_[range].clear();
}

}  // namespace parley::storage
