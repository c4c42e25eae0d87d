// The limits of a key's siblings, and what a new write absorbs to keep the record small. Pure.
//
// The limits count what a read shows, and a write removes the hidden versions that it makes
// redundant. docs/internals/versions.md has the rules and their reasons.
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
