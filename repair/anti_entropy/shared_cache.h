// The slots that this node and each peer must agree on, made once per ring: those that both own,
// and while a node joins or leaves those that one of the two gains (ring/change.h).
#pragma once

#include <cstdint>
#include <map>
#include <memory>

#include "membership/view.h"
#include "repair/anti_entropy/merkle.h"

namespace parley::repair {

class SharedCache {
 public:
  // Never null; empty when the two share nothing under this view's ring.
  std::shared_ptr<SharedSlots> get(const membership::View& view, storage::KeyspaceNumber keyspace,
                                   const NodeId& peer);
  bool shares_any(const membership::View& view, const NodeId& peer);

  // Equal where two nodes that compare themselves mean the same slots.
  static std::uint64_t digest(const membership::View& view, const NodeId& peer);
  // What the questions of a comparison carry. Under a layout it also names the life of the node
  // that is asked, since all answers have to come from one disk.
  static std::uint64_t question_tag(const membership::View& view, const NodeId& peer,
                                    const NodeId& asked);
  // Changes whenever what a node has taken from the others may not be all that it needs: with the
  // ring, and with each step of a change to it.
  static std::uint64_t stage(const membership::View& view);

 private:
  struct Shared {
    std::uint64_t digest = 0;
    std::shared_ptr<SharedSlots> slots;
  };
  std::map<std::pair<storage::KeyspaceNumber, NodeId>, Shared> by_peer_;
  // Under a layout, by the factors before and after the change.
  std::map<std::tuple<NodeId, ring::Factors, ring::Factors>, SlotSet> held_;
  std::uint64_t stage_ = 0, catalog_ = 0;
};

}  // namespace parley::repair
