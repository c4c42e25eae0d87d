// Whether a copy of a key is fresh enough for a session. Pure.
//
// A copy satisfies a token if it has seen all writes that the token names, so that it shows either
// them or what has replaced them. Where the last writer wins, a later write is enough.
#pragma once

#include <span>
#include <vector>

#include "base/at_least.h"
#include "replication/version/version.h"

namespace parley::replication {

// The tokens are untrusted. Errors: InvalidArgument for too many, and BadContext for one that this
// cluster has not made for this key. Empty tokens are left out.
Result<std::vector<CausalContext>> open_at_least(ByteView cluster_key, const KeyspaceId& keyspace,
                                                 ByteView key, std::span<const Bytes> tokens);

bool satisfies(const VersionSet& set, const CausalContext& token);
bool satisfies(const VersionSet& set, std::span<const CausalContext> tokens);

}  // namespace parley::replication
