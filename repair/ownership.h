// Which nodes own a key, under one view.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "membership/view.h"
#include "storage/store.h"

namespace parley::repair {

// Also one in the trash, whose copies are kept like any others.
const membership::KeyspaceRecord* keyspace_record(const membership::View& view,
                                                  storage::KeyspaceNumber keyspace);
std::optional<storage::KeyspaceNumber> keyspace_number(const membership::View& view,
                                                       const KeyspaceId& id);
// An unknown keyspace has no owners, and counts as one without a separator.
Partitioner partitioner_of(const membership::View& view, storage::KeyspaceNumber keyspace);

bool owns(const membership::View& view, storage::KeyspaceNumber keyspace, const NodeId& node,
          Token token);
// Once the change of the ring that is under way is made.
bool will_own(const membership::View& view, storage::KeyspaceNumber keyspace, const NodeId& node,
              Token token);
std::vector<NodeId> owners(const membership::View& view, storage::KeyspaceNumber keyspace,
                           Token token);

}  // namespace parley::repair
