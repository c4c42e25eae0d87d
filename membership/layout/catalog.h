// Keyspaces come and go within a stage, so that frequent truncations cannot hold up a rebuild, a
// change or a purge. Whoever keeps something for each keyspace has to watch this as well.
#pragma once

#include "membership/layout/layout.h"

namespace parley::membership {

// Differs whenever a keyspace was made or erased. 0 without a layout.
inline std::uint64_t catalog_id(const LayoutPtr& layout) {
  if (layout == nullptr) return 0;
  return std::uint64_t{layout->next_keyspace_number} << 32U | layout->keyspaces.size();
}

}  // namespace parley::membership
