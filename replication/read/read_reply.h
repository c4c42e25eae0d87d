// What a client is told of a version set that was read for it.
#pragma once

#include "base/result.h"
#include "membership/view.h"
#include "replication/requests.h"
#include "replication/version/version.h"
#include "replication/world.h"

namespace parley::replication {

// How a value that stands for several equal puts tells their versions.
enum class VersionForm : std::uint8_t {
  Short,  // It lists the first few (values/listed_versions.h).
  Full,   // It lists all, for conditions to be checked against.
};

// The values that are live at this time.
std::vector<ReadValue> read_values(const VersionSet& set, WallTime now,
                                   VersionForm form = VersionForm::Short);
// These, and the context for the next write. Unsupported: a later version of Parley wrote the set.
// `horizon` is that of the last purge.
Result<ReadReply> read_reply(const membership::View& view, const ReadRequest& request,
                             const VersionSet& set, WallTime now, WallTime horizon = {});
// The cluster's time at that instant. Asks no clock for a set in which nothing expires.
WallTime time_to_read(const ReplicationWorld& world, const VersionSet& set, Instant when);

}  // namespace parley::replication
