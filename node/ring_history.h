// RingHistory: what this node has seen of the ring: who joined, left, was removed or shifted, and
// when. The last of it is kept on disk.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "api/schema/peer_admin.h"
#include "base/lifetime.h"
#include "membership/driver/gossiper.h"
#include "runtime/loop.h"
#include "runtime/rpc/handlers.h"
#include "storage/store.h"

namespace parley::node {

// Who owned keys, and where each one stood.
struct RingSeen {
  struct Node {
    std::string address, rack;
    std::uint32_t vnodes = 0;
    bool operator==(const Node&) const = default;
  };
  std::uint64_t digest = 0;
  std::map<NodeId, Node> nodes;
  bool operator==(const RingSeen&) const = default;
};
RingSeen ring_seen(const membership::View& view);
// What happened between them. `lost`: who was being removed.
std::vector<api::PeerRingEvent> compare(const RingSeen& before, const RingSeen& now, WallTime at,
                                        const std::set<NodeId>& lost);

struct RingMemory {
  RingSeen last;
  std::vector<api::PeerRingEvent> events;  // oldest first
  bool operator==(const RingMemory&) const = default;
};
Bytes encode_ring_memory(const RingMemory& memory);
// Empty for what no encode_ring_memory wrote.
RingMemory decode_ring_memory(ByteView bytes);

class RingHistory {
 public:
  RingHistory(storage::Store& store, runtime::Loop& loop, runtime::Rpc& rpc,
              const membership::Gossiper& gossiper);

  void view_changed();
  const std::vector<api::PeerRingEvent>& events() const { return memory_.events; }

 private:
  storage::Store& store_;
  runtime::Loop& loop_;
  const membership::Gossiper& gossiper_;
  RingMemory memory_;
  std::set<NodeId> lost_;
  bool saw_racks_change_ = false;
  runtime::Handlers handlers_;
  Lifetime lifetime_;
};

}  // namespace parley::node
