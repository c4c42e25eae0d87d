// Counters, sets and maps that merge by themselves, as siblings of a version set. Pure.
//
// An update is an ordinary write that replaces the siblings which its owner joins, so replicas
// merge it like any other. Readers join the live siblings (crdt_state.h), and leave out what
// deletes and puts have removed (cleared.h).
#pragma once

#include <vector>

#include "replication/version/version.h"
#include "values/key_state.h"

namespace parley::replication {

// Replaces the CRDTs among the live siblings of `set` by one of each type, in the form that readers
// see.
void join_crdts(std::vector<Sibling>& live, const VersionSet& set);

bool holds_crdt(const VersionSet& set, WallTime now);

// The item of a write that replaces all of `set`, which needs its values. Null: it needs none.
// `horizon` is that of the last purge.
ClearedPtr cleared_by_replacing(const VersionSet& set, WallTime horizon);

// What store_crdt() needs to know of its node.
struct CrdtNode {
  std::size_t max_bytes = 0;
  WallTime date = {};               // after the mark of the last purge
  WallTime horizon = {};            // of that purge
  std::uint64_t first_counter = 0;  // as in CrdtState::Author
};

// In `set`, the write `dot` has replaced all of `before`, and its value is what commands made of
// the joined one. This gives it the form that merges and its generation (crdt_expiry.h), and puts
// `expired` back beside it. Error: TooLarge.
Status store_crdt(VersionSet& set, const Dot& dot, const VersionSet& before,
                  std::vector<Sibling> expired, const values::KeyState& state,
                  const CrdtNode& node);

}  // namespace parley::replication
