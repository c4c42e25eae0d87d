// Keyspaces come and go within a stage, so that frequent truncations cannot hold up a rebuild, a
// change or a purge. Whoever keeps something for each keyspace has to watch this as well.
#pragma once

#include "membership/layout/layout.h"

namespace parley::membership {

// Differs whenever a keyspace was made or erased.
inline std::uint64_t catalog_id(const LayoutPtr& layout) {
  return std::uint64_t{layout->next_keyspace_number} << 32U | layout->keyspaces.size();
}

}  // namespace parley::membership
