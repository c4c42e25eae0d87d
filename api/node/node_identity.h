// Who this node is: its id for as long as the data directory lives, and the generation of this
// life.
#pragma once

#include <functional>

#include "base/ids.h"
#include "base/random.h"
#include "base/result.h"
#include "storage/store.h"

namespace parley::api {

struct NodeIdentity {
  NodeId node;
  Generation generation = 0;
  // The directory is an old copy of this node's: it serves nothing and mints nothing until
  // anti-entropy has brought what it lacks.
  bool rebuilding = false;
  // Lives up to this one are behind the directory, whoever lived them: they ran an earlier version,
  // which kept no record of its lives.
  Generation settled = 0;
  // The last life was told to stop, and ended in order.
  bool ended_well = false;
};

// Durably marks this data directory as an old copy, of which others know the generation `later`.
// That is the one step to take: begin_life does the rest, at each start until end_rebuild.
void begin_rebuild(storage::Store& store, Generation later, std::function<void(Status)> done);
void end_rebuild(storage::Store& store, std::function<void(Status)> done);
// The same mark as begin_rebuild, in the named values of a file that is being salvaged.
void mark_forgetful(std::map<Bytes, Bytes, std::less<>>& named);

// Durably makes this data directory, which holds nothing, that member's. After begin_rebuild, which
// keeps the next life from serving without the member's data.
void become_node(storage::Store& store, const NodeId& node, std::function<void(Status)> done);

// This life ends in order. Whoever waits for nothing may destroy the store at once: that writes it.
void end_life(storage::Store& store, const NodeIdentity& identity);

// Takes the next generation (the stored one plus one; 1 and a fresh id in an empty store) and makes
// it durable before `done`. While the rebuild lasts: one above `later` at least, and a new storage
// id first, since the old one's dots were given once more by the lives that this copy forgot.
// A directory that an earlier version refused for good, as a copy of one that ran elsewhere, is an
// old copy like any other.
// Errors: Damaged (the stored identity is unreadable; unchanged), StaleCopy (no generation is left
// above `later`; unchanged), and those of the store.
void begin_life(storage::Store& store, Random& random,
                std::function<void(Result<NodeIdentity>)> done);

}  // namespace parley::api
