// Counters and sets that merge by themselves (Bieniusa et al. 2012, "An optimized conflict-free
// replicated set"). Pure.
//
// An update is an ordinary write that replaces the siblings which its owner joins, so replicas
// merge it like any other. Its value lists *elements*, each with the dot that made it, and the
// context that it has seen. Readers join the siblings: an element stays unless some sibling has
// seen its dot and lacks it. The elements of a set are its members. A counter has one for each
// actor, with the sum of what that actor has added.
//
// A put of such a type has the form that readers see (base/collection.h). Its elements have its own
// dot. Of several totals that were put only one counts, so a repeated import doubles nothing.
#pragma once

#include <vector>

#include "replication/version/version.h"
#include "values/key_state.h"

namespace parley::replication {

// Replaces the live counters by one, and the live CRDT sets too, in the form that readers see.
void join_crdts(std::vector<Sibling>& live);

bool holds_crdt(const VersionSet& set, WallTime now);

// In `set`, the write `dot` has replaced all of `before`, and its value is what commands made of
// the joined one. This gives it the form that merges and its generation (crdt_expiry.h), and puts
// `expired` back beside it. Error: TooLarge.
Status store_crdt(VersionSet& set, const Dot& dot, const VersionSet& before,
                  std::vector<Sibling> expired, const values::KeyState& state,
                  std::size_t max_bytes);

}  // namespace parley::replication
