// What a node and the others that own the same keys last found of each other.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/ids.h"

namespace parley::repair {

// One row of `parley repair status`: what this node and one peer last found of each other.
struct SyncRow {
  NodeId peer;
  std::string address;
  std::int64_t last_sync_ms = -1;  // since the last finished comparison; -1: never
  std::uint64_t keys_last = 0;     // keys sent or received in it
  std::uint64_t keys_total = 0;
  bool running = false;
  bool equal = false;         // the last comparison found no difference at all
  std::int64_t known_ms = 0;  // since this node began to compare itself with the peer
  // This node has all that the peer had so long ago. -1: no comparison has shown that in this boot.
  std::int64_t behind_ms = -1;
};

// With whom a comparison has ended, since this node's start and under the present ring, that left
// all that they could give in this node's hands: no copy that is damaged there. Waiting until it is
// mended could last for ever, as mending may wait for this node.
struct Comparisons {
  bool known = false;  // false: there is no ring yet
  std::size_t co_owners = 0;
  std::vector<NodeId> missing;  // not yet; those that are down too
  // Of those compared, the copies that the last comparison met and could not take, as they are
  // damaged there. One of a key that this node does not hold may go unmet.
  std::uint64_t damaged_there = 0;
  // A node that is no owner may have copies that no owner has: it missed a change, or is joining.
  bool has_absent_holder = false;

  // A damaged copy may have had a dot that an earlier life of this node gave and lost. Continuing
  // that life's epoch would cover the dot, and so erase its write (docs/internals/requests.md).
  bool vouch_for_earlier_boots() const { return known && damaged_there == 0 && !has_absent_holder; }
};

}  // namespace parley::repair
