// HotPartitions: the partitions and plain keys for which this node coordinates the most requests.
// It is a Misra-Gries summary, divided into small sets so that a request takes constant time. A
// count is never too high. A value; pure.
#pragma once

#include <cstdint>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/units.h"

namespace parley::replication {

class HotPartitions {
 public:
  static constexpr std::chrono::seconds kWindow{10};
  static constexpr std::size_t kSets = 256, kWays = 4;

  struct Requests {
    std::uint32_t keyspace = 0;  // its number
    Token token = 0;
    Bytes name = {};  // up to kMaxPartitionNameBytes of it; empty before its second request
    std::uint64_t reads = 0, writes = 0;
    std::uint64_t total() const { return reads + writes; }
  };

  void add(std::uint32_t keyspace, Token token, ByteView name, bool is_write, Instant now);
  // The hottest first. Each has the requests of the present window or of the one before, whichever
  // are more.
  std::vector<Requests> hottest(std::size_t count, Instant now) const;

 private:
  struct Entry {
    Requests requests;
    std::uint64_t weight = 0;  // 0: the entry is free
  };
  struct Window {
    std::int64_t number = 0;
    std::vector<Entry> entries;  // none before the first request
  };

  Window latest_, previous_;
};

}  // namespace parley::replication
