// What a client is told of a version set that was read for it.
#pragma once

#include "base/result.h"
#include "membership/view.h"
#include "replication/requests.h"
#include "replication/version/version.h"
#include "replication/world.h"

namespace parley::replication {

// The values that are live at this time.
std::vector<ReadValue> read_values(const VersionSet& set, WallTime now);
// These, and the context for the next write. Unsupported: a later version of Parley wrote the set.
Result<ReadReply> read_reply(const membership::View& view, const ReadRequest& request,
                             const VersionSet& set, WallTime now);
// Asks no clock for a set in which nothing expires.
WallTime time_to_read(const ReplicationWorld& world, const VersionSet& set);

}  // namespace parley::replication
