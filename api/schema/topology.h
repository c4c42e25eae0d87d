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

// What a node said about the cluster, or about its own data centre: see parley.capnp.
struct Topology {
  struct Node {
    NodeId node;
    Endpoint client;
    bool up = false;
    std::vector<Slot> slots;
    std::string rack;           // empty: racks do not count
    std::uint64_t machine = 0;  // as in ring::RingRecord
    std::uint16_t machine_port = 0;

    Endpoint machine_endpoint() const { return {client.address, machine_port}; }
  };
  struct RemoteNode {
    Endpoint client;
    std::string dc;
    NodeId node = {};  // nil for the port of a machine
  };
  std::uint64_t ring_digest = 0;
  std::uint32_t replication_factor = 0;
  std::vector<Node> nodes;
  Partitioner partitioner = {};
  std::string dc = {};  // empty without centres
  std::vector<RemoteNode> remote_nodes = {};
  bool has_no_replicas = false;
};

}  // namespace parley::client
