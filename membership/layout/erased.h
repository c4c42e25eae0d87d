// Which numbers on a disk belong to keyspaces that are gone for good. Pure.
#pragma once

#include <algorithm>

#include "membership/layout/layout.h"

namespace parley::membership {

// False until the layout is on disk: after a crash the node would serve a half-erased keyspace.
// A number that the layout has not given out is of a keyspace that this node has yet to hear of.
inline bool is_erased(const View& view, std::uint32_t number) {
  return view.ring_saved && number < view.layout->next_keyspace_number &&
         std::ranges::find(view.keyspaces, number, &KeyspaceRecord::number) == view.keyspaces.end();
}

}  // namespace parley::membership
