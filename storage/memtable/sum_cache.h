// SumCache: how the unflushed records change the sums of some intervals, which do not overlap. With
// it, a comparison of replicas need not walk all rows that the memtable has of a partition. It may
// forget any interval. A value machine.
#pragma once

#include <array>
#include <map>

#include "storage/memtable/record_version.h"
#include "storage/run/range.h"

namespace parley::storage {

class SumCache {
 public:
  // Of an interval when it is added. After as many changes it is dropped, so none grows large.
  static constexpr std::size_t kMaxRecords = 256;

  struct Sum {
    RecordKey after;
    IntervalSum change;
    std::size_t writes = 0;
  };
  using Entry = std::pair<const RecordKey, Sum>;  // by the last key of the interval

  explicit SumCache(std::size_t max_bytes) : max_bytes_(max_bytes) {}

  // The first one in the key's range that ends behind the key, or nullptr. Valid until the next
  // change of the cache.
  const Entry* behind(const KeyView& key) const;
  // The interval lies in one range, and overlaps no other.
  void add(const RecordKey& after, const RecordKey& last, IntervalSum change);
  void change(const Version& version, std::uint64_t replaced);
  void clear(RangeNumber range);

 private:
  struct Less {
    using is_transparent = void;
    bool operator()(const KeyView& a, const KeyView& b) const { return a < b; }
  };
  static std::size_t bytes_of(const Entry& entry) {
    return 2 * sizeof(Entry) + entry.first.key.size() + entry.second.after.key.size();
  }

  const std::size_t max_bytes_;
  std::size_t bytes_ = 0;
  std::array<std::map<RecordKey, Sum, Less>, kRanges> ranges_;
};

}  // namespace parley::storage
