// The causal contexts that replies may carry. Pure.
//
// A context only grows, but its token has to fit into an HTTP header. So that of a plain key is cut
// once it is too large (context_token.h). It keeps the actors of the siblings, then their logged
// attempts, and then the latest other actors. What it leaves out was replaced already, and goes
// from a replica that still has it when that one merges a newer set. Beside a CRDT or its item
// (cleared.h) nothing is cut.
#pragma once

#include "replication/version/version.h"

namespace parley::replication {

// The context covers `seen` and all that readers see as this write, and has the write's stamp. A
// counter says that all below it was seen. Where that would cover a live sibling that the writer
// never saw, or a write that lives on in such a CRDT, the write is named in `own_dots`
// instead, until an origin has had and replaced it. The update of a CRDT has seen all of `set`, as
// a read has.
CausalContext context_after_write(const CausalContext& seen, const Dot& dot, const VersionSet& set);

// All that `set` has seen, for a write that replaces it and needs no token.
VersionVector whole_context(const VersionSet& set);

// The dots that a reader of `set` may carry away.
VersionVector context_of_read(const VersionSet& set);
// These with the stamp, and what it has seen of CRDTs. `horizon` is that of the last purge.
CausalContext token_of_read(const VersionSet& set, WallTime horizon = {});

}  // namespace parley::replication
