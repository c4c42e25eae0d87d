// RecentKeys: counts a rare event for each key or partition, until that has had none for a while.
// Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "base/partitioner.h"
#include "base/units.h"

namespace parley::replication {

struct KeyCount {
  std::uint32_t keyspace = 0;  // its number
  Token token = 0;
  Bytes name = {};  // up to kMaxPartitionNameBytes of it
  std::uint64_t count = 0;
  bool operator==(const KeyCount&) const = default;
};

class RecentKeys {
 public:
  static constexpr std::size_t kMaxKeys = 16;  // the one with the lowest count gives way

  void add(KeyCount more, Instant now, Duration window) {
    more.name.resize(std::min(more.name.size(), kMaxPartitionNameBytes));
    std::erase_if(entries_, [now](const Entry& one) { return one.until <= now; });
    const auto same = std::ranges::find_if(entries_, [&more](const Entry& one) {
      return one.keyspace == more.keyspace && one.token == more.token && one.name == more.name;
    });
    if (same != entries_.end()) {
      more.count += same->count;
      entries_.erase(same);
    } else if (entries_.size() == kMaxKeys) {
      entries_.erase(std::ranges::min_element(entries_, {}, &Entry::count));
    }
    entries_.push_back({std::move(more), now + window});
  }

  std::vector<KeyCount> counts(Instant now) const {
    std::vector<KeyCount> out;
    for (const Entry& one : entries_) {
      if (one.until > now) out.push_back(one);
    }
    return out;
  }

 private:
  struct Entry : KeyCount {
    Instant until;
  };
  std::vector<Entry> entries_;
};

}  // namespace parley::replication
