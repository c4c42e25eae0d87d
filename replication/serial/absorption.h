// How a proposal takes in plain writes. Such a write takes effect, whole, when a proposal first has
// it, since no read at a majority shows it before. So it acts on what leaders have written
// meanwhile: a batch and a write that replaces all replace that, and a batch's touch changes its
// expiry.
//
// Where the last writer wins, the write may lose by its stamp although it came later. The proposal
// remembers such losses until its next put or delete, so that the leader can write anew what a
// coordinator is about to acknowledge. After that put, they count as overwritten by it. Pure.
#pragma once

#include "replication/serial/result_log.h"
#include "replication/version/version.h"

namespace parley::replication {

void absorb_plain(VersionSet& proposed, ResultLog& log, const VersionSet& plain,
                  const LeaderTime& time);

// Whether this absorbed write has lost by its stamp, and no put or delete has taken effect since.
bool is_outstamped(const Dot& dot, const VersionSet& proposed, const ResultLog& log);

}  // namespace parley::replication
