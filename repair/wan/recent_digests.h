// RecentDigests: the digests that this node's records and slots have had in the last seconds. A
// peer that shows one of them has nothing new, whatever has been written here since. A cache; pure.
#pragma once

#include <cstdint>
#include <vector>

#include "base/units.h"
#include "storage/store.h"

namespace parley::repair {

class RecentDigests {
 public:
  // A digest is forgotten after one or two of these, so a record that is lost is fetched again.
  static constexpr Duration kPeriod = 1s;

  void add(storage::KeyspaceNumber keyspace, std::uint64_t digest, Instant now) {
    if (digest == 0) return;
    entries_.resize(kEntries);
    entries_[index_of(digest)] = entry_of(keyspace, digest, now);
  }
  bool contains(storage::KeyspaceNumber keyspace, std::uint64_t digest, Instant now) const {
    if (digest == 0 || entries_.empty()) return false;
    const std::uint64_t entry = entries_[index_of(digest)];
    return entry == entry_of(keyspace, digest, now) ||
           entry == entry_of(keyspace, digest, now - kPeriod);
  }

 private:
  static constexpr std::size_t kEntries = 65536;

  static std::size_t index_of(std::uint64_t digest) { return (digest >> 16U) % kEntries; }
  static std::uint64_t entry_of(std::uint64_t keyspace, std::uint64_t digest, Instant time) {
    return digest + (keyspace << 32U) +
           static_cast<std::uint64_t>(time.time_since_epoch() / kPeriod);
  }

  std::vector<std::uint64_t> entries_;  // empty until it is used
};

}  // namespace parley::repair
