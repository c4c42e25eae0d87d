// A node's identity among the named values of its store: its id, which lasts as long as the data
// directory, and the generation, which rises with each boot. docs/internals/formats.md has the
// forms.
#pragma once

#include <functional>

#include "base/ids.h"
#include "base/random.h"
#include "base/result.h"
#include "storage/store.h"

namespace parley::node {

// What earlier boots have saved. All of it is zero in a new directory.
struct StoredIdentity {
  NodeId node;
  Generation generation = 0;
  // If it is not 0, the directory lacks data, and the next generation has to exceed it.
  Generation rebuild_mark = 0;
  Generation last_tracked = 0;  // This was the last boot that kept a BootHistory.
  Generation last_clean_stop = 0;
  bool is_retired = false;  // An earlier release has refused this directory as a copy.
};

// Who the node is in this boot.
struct NodeIdentity {
  NodeId node;
  Generation generation = 0;
  // The directory lacks data, and the node serves nothing until it has fetched that.
  bool rebuilding = false;
  Generation untracked = 0;      // See membership::BootHistory.
  bool stopped_cleanly = false;  // This is said of the last boot.
};

// Errors: Damaged.
Result<StoredIdentity> read_identity(const storage::Store& store);
// Gives the identity of the next boot. Pure. Errors: StaleCopy, if no generation is left.
Result<NodeIdentity> next_identity(const StoredIdentity& stored);

using Saved = std::function<void(Status)>;

// Makes the next identity durable, with a random id in a new directory. A directory that lacks data
// first gets a new storage id, since boots that it has missed may have numbered writes with the old
// one. Errors: Damaged, and those of next_identity() and of the store.
void begin_boot(storage::Store& store, Random& random,
                const std::function<void(Result<NodeIdentity>)>& done);
// The store writes this before it closes, so nobody has to wait for it.
void save_clean_stop(storage::Store& store, Generation generation);

// The mark 0 ends a rebuild.
void save_rebuild_mark(storage::Store& store, Generation mark, Saved done);
// Sets the mark in the named values of a closed directory, such as one that is being salvaged.
void set_rebuild_mark(std::map<Bytes, Bytes, std::less<>>& named);
// Gives an empty directory the id of a member. Its rebuild mark has to be durable already.
void save_node_id(storage::Store& store, const NodeId& node, Saved done);

}  // namespace parley::node
