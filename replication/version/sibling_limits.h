// The limits of a key's siblings, and what a new write absorbs to keep the record small. Pure.
//
// The limits are for what a reader has to merge. So deletes do not count, and values that a read
// shows as one count once. Such hidden versions must not pile up either. Once a record takes a
// quarter of a limit, a delete therefore absorbs the earlier deletes, and a plain put the equal
// ones: it replaces them as if it had read them. docs/internals/versions.md has the reasons.
#pragma once

#include "base/result.h"
#include "replication/version/mint.h"

namespace parley::replication {

// The most versions that a key keeps beside those which count, if they cannot be absorbed.
inline constexpr std::size_t kMaxHiddenVersions = 1024;

// Returns the dots that the write absorbs. They are to be removed like own dots: a context that
// covered them would also cover the earlier dots of their actors.
// Errors: SiblingCap, and TooLarge for a value that exceeds the limit by itself.
Result<std::vector<Dot>> fit_into_limits(const VersionSet& set, const MintRequest& request,
                                         const MintLimits& limits);

}  // namespace parley::replication
