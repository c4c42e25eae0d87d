// The causal contexts that replies may carry. Pure.
#pragma once

#include "replication/version/version.h"

namespace parley::replication {

// The context covers `seen` and all that readers see as this write, and has the write's stamp. A
// counter says that all below it was seen. Where that would cover a live sibling that the writer
// never saw, or a write that lives on in such a CRDT, the write is named in `own_dots`
// instead, until an origin has had and replaced it. Without `allows_own_dots` it is left out, so
// that the next write adds a sibling.
CausalContext context_after_write(const CausalContext& seen, const Dot& dot, const VersionSet& set,
                                  bool allows_own_dots = true);

// The context that a reader of `set` may carry away: all that was seen; where no token would have
// room for that and one more actor, what the set's siblings say by themselves. A part is as true
// as the whole: what it leaves out is gone from here, and goes elsewhere when this set gets there.
VersionVector context_of_read(const VersionSet& set);

}  // namespace parley::replication
