// The slots that this node and each peer must agree on, made once for each stage: those that both
// own or copy for the change under way (membership/placement.h).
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

  // What the questions of a comparison carry. It names the stage, and the life of the node that is
  // asked, since all answers have to come from one disk.
  static std::uint64_t question_tag(const membership::View& view, const NodeId& asked);

 private:
  std::map<std::pair<storage::KeyspaceNumber, NodeId>, std::shared_ptr<SharedSlots>> by_peer_;
  // These go by the factors before and after the change.
  std::map<std::tuple<NodeId, ring::Factors, ring::Factors>, SlotSet> held_;
  std::uint64_t stage_ = 0, catalog_ = 0;
};

}  // namespace parley::repair
