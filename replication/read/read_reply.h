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
  // A leader before 0.5 wants all versions of the key in the order of their dots. So beside other
  // values, equal puts are shown one by one, as that release shows them.
  Release4,
};
// The form for clients, whose conditions may go to any member.
VersionForm version_form(const membership::View& view);
// Whether all members know maps, the items of version/cleared.h and contexts of over 64 KiB.
bool has_formats_0_6(const membership::View& view);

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
