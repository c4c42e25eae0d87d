#pragma once

#include <cstdint>
#include <vector>

#include "base/ids.h"
#include "base/partitioner.h"

namespace parley::client {

// `separator` is one byte, or empty if the keyspace has none.
inline Partitioner partitioner_of(ByteView separator) {
  return separator.empty() ? kWholeKeys : Partitioner{separator.front()};
}

// What a node said about the cluster.
struct Topology {
  struct Node {
    NodeId node;
    Endpoint client;
    bool up = false;
    std::vector<Slot> slots;
    std::string rack;  // empty: racks do not count
  };
  std::uint64_t ring_digest = 0;
  std::uint32_t replication_factor = 0;
  std::vector<Node> nodes;
  Partitioner partitioner = {};
};

}  // namespace parley::client
