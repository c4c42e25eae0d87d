// A span: slots in a row whose keys all have the same owners, so that one question to each of these
// is enough for all of them. Pure.
#pragma once

#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "membership/view.h"
#include "replication/replica_plan.h"

namespace parley::replication {

struct Span {
  Slot last = 0;
  // Of the first slot; in the others the same owners may stand in another order.
  ReplicaPlan plan;

  std::vector<NodeId> owner_ids() const;  // sorted
};

// Of the slots from `first` to `max`, as many as are worth one question. Errors: those of
// plan_slot().
Result<Span> plan_span(const membership::View& view, const KeyspaceId& keyspace, Slot first,
                       const Level& level, Slot max = kSlotCount - 1);

// Are these, sorted, the owners of every slot from `first` to `last`? Equal digests mean equal
// rings.
bool owns_span(const membership::View& view, const KeyspaceId& keyspace, Slot first, Slot last,
               std::uint64_t ring_digest, const std::vector<NodeId>& owners);

}  // namespace parley::replication
