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

// What a write that fits into the limits makes of itself and of the siblings.
struct Fitted {
  // These are removed like own dots. No context may cover them instead, since it would also cover
  // the earlier dots of their actors.
  std::vector<Dot> absorbed;
  // The write gets these in place of its own. They are the latest of its own and the absorbed ones.
  WallTime expires;
  Stamp written = 0;
};

// Errors: SiblingCap, and TooLarge for a value that exceeds the limit by itself.
Result<Fitted> fit_into_limits(const VersionSet& set, const MintRequest& request,
                               const MintLimits& limits);

}  // namespace parley::replication
