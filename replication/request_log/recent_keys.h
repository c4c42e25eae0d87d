// RecentKeys: a RecentCount of a rare event for each key or partition. Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "base/partitioner.h"
#include "base/recent_count.h"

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
    const std::uint64_t events = std::exchange(more.count, 0);
    auto entry = std::ranges::find(entries_, more, &Entry::key);
    if (entry == entries_.end()) {
      const auto count_of = [now](const Entry& one) { return one.events.at(now); };
      if (entries_.size() == kMaxKeys)
        entries_.erase(std::ranges::min_element(entries_, {}, count_of));
      entry = entries_.insert(entries_.end(), Entry{std::move(more), {}});
    }
    entry->events.add(events, now, window);
  }

  std::vector<KeyCount> counts(Instant now) const {
    std::vector<KeyCount> out;
    for (const Entry& one : entries_) {
      if (const auto count = one.events.at(now)) out.emplace_back(one.key).count = count;
    }
    return out;
  }

 private:
  struct Entry {
    KeyCount key;  // its count is 0
    RecentCount events;
  };
  std::vector<Entry> entries_;
};

}  // namespace parley::replication
