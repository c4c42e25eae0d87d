// What a client is told of a version set that was read for it.
#pragma once

#include "base/result.h"
#include "membership/view.h"
#include "replication/requests.h"
#include "replication/version/version.h"

namespace parley::replication {

// Values, and the context for the next write. NotReady: a later version of Parley wrote the set.
Result<ReadReply> read_reply(const membership::View& view, const ReadRequest& request,
                             const VersionSet& set);

}  // namespace parley::replication
