// What a write that has made no version tells its session of the state that it has looked at. Pure.
#pragma once

#include "replication/coordination.h"
#include "replication/version/context_token.h"
#include "replication/version/write_context.h"

namespace parley::replication {

// An owner is not told whether a forwarded write is one of a session. So it always adds the
// context, and the node that the client has asked removes it unless the request has `at_least`.
inline bool tells_examined(const WriteRequest& write, PassOn pass_on) {
  return write.at_least || pass_on == PassOn::No;
}

// It is that of a read of `set`. `horizon` is that of the last purge.
inline Bytes examined_context(const membership::View& view, const WriteRequest& write,
                              const VersionSet& set, WallTime horizon) {
  if (set.empty()) return {};
  return seal_context(view.cluster_key, write.keyspace, write.key, token_of_read(set, horizon));
}

}  // namespace parley::replication
